{{- if not .Values.uninstall.enabled }}
{{- $removeCilium := get (include "fabric.options" . | fromYaml) "remove-cilium" | default "off" }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: fabric-node
  namespace: fabric-system
  labels: {app.kubernetes.io/name: fabric-node}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-node}
  updateStrategy:
    {{- include "fabric.updateStrategy" .Values.agent.updateStrategy | nindent 4 }}
  # The time in which a ready agent updates its NodeNetwork.
  minReadySeconds: {{ max 2 (.Values.agent.minReadySeconds | default 2) }}
  template:
    metadata:
      labels:
        {{- merge (dict "app.kubernetes.io/name" "fabric-node") .Values.agent.podLabels | toYaml | nindent 8 }}
      {{- $annotations := deepCopy .Values.agent.podAnnotations }}
      {{- if .Values.agent.restartOnChange }}
        {{- $_ := set $annotations "fabric.cni.dev/options-checksum" (include "fabric.options" . | sha256sum) }}
      {{- end }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: fabric-node
      # A node's tunnels, gateway and pods' host ends are in the host's own namespace.
      hostNetwork: true
      dnsPolicy: Default
      # A Service named fabric… would put FABRIC_… variables here, which the agent refuses.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      {{- include "fabric.scheduling" . | nindent 6 }}
      initContainers:
        # Where the container runtime looks for plugins differs between nodes, and a pod's volumes do not: this links to it from the state
        # directory. Of the two containers only this one sees the host's root directory. It has no capability, and ends at once.
        - name: find-runtime
          image: {{ include "fabric.image" .Values.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [find-runtime, --host, /host]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: {type: spc_t}
          volumeMounts:
            - {name: host, mountPath: /host, readOnly: true}
            - {name: state, mountPath: /var/lib/fabric}
            - {name: default-cni-bin, mountPath: /opt/cni/bin, readOnly: true}
            - {name: default-cni-conf, mountPath: /etc/cni/net.d, readOnly: true}
            - {name: tmp, mountPath: /tmp}
        {{- if ne $removeCilium "off" }}
        # Holds the agent back until Cilium is gone, and then removes its leftovers (docs/guides/cilium.md).
        - name: remove-cilium
          image: {{ include "fabric.image" .Values.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [remove-cilium, --wait, --bpf-dir=/host/bpf, --run-dir=/host/run{{ if eq $removeCilium "force" }}, --force{{ end }}]
          env:
            - {name: FABRIC_CONFIG, value: /etc/fabric/fabric.yaml}
            - name: FABRIC_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              # Links, routes and nft rules; the tables of iptables-legacy; the files of Cilium's group.
              add: [NET_ADMIN, NET_RAW, DAC_OVERRIDE]
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: {type: spc_t}
          volumeMounts:
            - {name: config, mountPath: /etc/fabric, readOnly: true}
            - {name: cni-conf, mountPath: /etc/cni/net.d}
            # After a reboot, Cilium may mount it while this container waits.
            - {name: host-bpf, mountPath: /host/bpf, mountPropagation: HostToContainer}
            - {name: host-run, mountPath: /host/run}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.apiServer.host }}
            - {name: api-server, mountPath: /etc/fabric-api-server, readOnly: true}
            {{- end }}
        {{- end }}
      containers:
        - name: fabric-node
          image: {{ include "fabric.image" .Values.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - {name: FABRIC_CONFIG, value: /etc/fabric/fabric.yaml}
            - name: FABRIC_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            # Saves 12 to 21 MiB: each thread that SQLite has been in keeps an arena otherwise.
            - {name: MALLOC_ARENA_MAX, value: "1"}
            {{- with .Values.agent.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          securityContext:
            capabilities:
              drop: [ALL]
              add:
                # Links, addresses, routes, nft rules and kernel settings, on the host and in pods.
                - NET_ADMIN
                # A pod's new address is announced by ARP, on a packet socket.
                - NET_RAW
                # setns(2), into the namespaces of pods.
                - SYS_ADMIN
                # Where Open vSwitch is not root's, its sockets are not either.
                - DAC_OVERRIDE
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            # Where SELinux enforces, an ordinary container may not connect to Open vSwitch's sockets on the host.
            seLinuxOptions: {type: spc_t}
          resources:
            {{- toYaml .Values.agent.resources | nindent 12 }}
          {{- with regexFind "[0-9]+$" (get .Values.options "metrics-address" | toString) }}
          ports:
            - {name: metrics, containerPort: {{ . }}, hostPort: {{ . }}, protocol: TCP}
          {{- end }}
          startupProbe:
            httpGet: { {{- include "fabric.probe" . }}, path: /startupz}
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: { {{- include "fabric.probe" . }}, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { {{- include "fabric.probe" . }}, path: /healthz}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - {name: config, mountPath: /etc/fabric, readOnly: true}
            - {name: ovs, mountPath: /var/run/openvswitch, mountPropagation: HostToContainer}
            - {name: run, mountPath: /run/fabric, mountPropagation: HostToContainer}
            - {name: state, mountPath: /var/lib/fabric}
            - {name: sysctl, mountPath: /host/proc/sys/net}
            - {name: cni-bin, mountPath: /opt/cni/bin}
            - {name: cni-conf, mountPath: /etc/cni/net.d}
            - {name: ovs-cni, mountPath: /var/lib/cni/ovs-cni}
            - {name: netns, mountPath: /run/netns, mountPropagation: HostToContainer}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.apiServer.host }}
            - {name: api-server, mountPath: /etc/fabric-api-server, readOnly: true}
            {{- end }}
            {{- if .Values.etcd.secretName }}
            - {name: etcd, mountPath: /etc/fabric-etcd, readOnly: true}
            {{- end }}
            {{- if (.Values.history).enabled }}
            - {name: history, mountPath: /etc/fabric-history, readOnly: true}
            {{- end }}
            {{- with .Values.agent.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if .Values.apiServer.host }}
        # A volume, because the kubelet can't restart a container with variables from a ConfigMap while the API server is down.
        - name: api-server
          configMap: {name: fabric-api-server, optional: true}
        {{- end }}
        {{- with .Values.etcd.secretName }}
        - name: etcd
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- if (.Values.history).enabled }}
        - name: history
          projected:
            sources:
              # Optional, because the pod network must not wait for it.
              - secret: {name: fabric-history-agent, optional: true}
              {{- if .Values.history.verifyNodes }}
              # It tells the history server which node uploads, and outlasts an outage of the API server.
              - serviceAccountToken: {path: token, audience: fabric-history, expirationSeconds: 86400}
              {{- end }}
        {{- end }}
        - name: config
          configMap: {name: fabric-node}
        # Open vSwitch's sockets. If the host is to provide the directory, the pod waits for it.
        - name: ovs
          hostPath: {path: /var/run/openvswitch, type: {{ ternary "DirectoryOrCreate" "Directory" .Values.ovs.enabled }}}
        # The sockets of the CNI binary and of the fabric command.
        - name: run
          hostPath: {path: /run/fabric, type: DirectoryOrCreate}
        # Journal, node uid and lock outlive the pod.
        - name: state
          hostPath: {path: /var/lib/fabric, type: DirectoryOrCreate}
        # Forwarding and rp_filter: a runtime mounts /proc/sys itself read-only in a container that is not privileged.
        - name: sysctl
          hostPath: {path: /proc/sys/net, type: Directory}
        # Where the container runtime looks for plugins and their configuration, by the links of find-runtime. They have no type, because the
        # kubelet would check it before the links are there.
        - name: cni-bin
          hostPath: {path: /var/lib/fabric/runtime/bin}
        - name: cni-conf
          hostPath: {path: /var/lib/fabric/runtime/conf}
        # ovs-cni's notes of what it has attached, and Fabric's for it.
        - name: ovs-cni
          hostPath: {path: /var/lib/cni/ovs-cni, type: DirectoryOrCreate}
        # The pods' namespaces, in which chains' routes and policies for interfaces of type ovs are kept up to date.
        - name: netns
          hostPath: {path: /run/netns, type: DirectoryOrCreate}
        # Where most runtimes look. Mounted only so that these directories exist.
        - name: default-cni-bin
          hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}
        - name: default-cni-conf
          hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}
        - name: host
          hostPath: {path: /}
        {{- if ne $removeCilium "off" }}
        - name: host-bpf
          hostPath: {path: /sys/fs/bpf, type: Directory}
        - name: host-run
          hostPath: {path: /run, type: Directory}
        {{- end }}
        # .NET's own diagnostic socket and extracted libraries.
        - name: tmp
          emptyDir: {}
        {{- with .Values.agent.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
