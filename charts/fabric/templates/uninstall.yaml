{{- if .Values.uninstall.enabled }}
# Removes Fabric from each node (docs/install/uninstall.md). A pod is ready once its node is clean, and its log lists what was removed.
# To continue although pods are attached, add --force to the arguments. If the agents had bridge-marker, add --bridge-marker=on.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: fabric-uninstall
  namespace: fabric-system
  labels: {app.kubernetes.io/name: fabric-uninstall}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-uninstall}
  template:
    metadata:
      labels: {app.kubernetes.io/name: fabric-uninstall}
    spec:
      # The agent's: it may change the status of Nodes.
      serviceAccountName: fabric-node
      enableServiceLinks: false
      # The pod network may be gone, and the host's own has what is to be removed.
      hostNetwork: true
      {{- include "fabric.scheduling" . | nindent 6 }}
      initContainers:
        # As in the agent's DaemonSet.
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
            - {name: lib, mountPath: /var/lib}
            - {name: default-cni-bin, mountPath: /opt/cni/bin, readOnly: true}
            - {name: default-cni-conf, mountPath: /etc/cni/net.d, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      containers:
        - name: uninstall
          image: {{ include "fabric.image" .Values.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - uninstall
            - --stay
            - --ovs-db=unix:/run/openvswitch/db.sock
            - --sysctl-dir=/host/proc/sys
            - --kubernetes=in-cluster
            - --node-name=$(NODE_NAME)
            - --health-address=127.0.0.1:9440
            {{- range $name, $value := pick (include "fabric.options" . | fromYaml) "bgp-dir" "bridge-marker" "bridge-marker-prefix" }}
            - {{ printf "--%s=%s" $name $value | quote }}
            {{- end }}
            {{- if .Values.uninstall.force }}
            - --force
            {{- end }}
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: 9440, path: /uninstalled}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              # Links, nft rules and kernel settings; the sockets of an Open vSwitch that is not root's.
              add: [NET_ADMIN, DAC_OVERRIDE]
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: {type: spc_t}
          volumeMounts:
            # A directory that is a mount itself could not be removed.
            - {name: lib, mountPath: /var/lib}
            - {name: run, mountPath: /run}
            - {name: sysctl, mountPath: /host/proc/sys/net}
            - {name: cni-bin, mountPath: /opt/cni/bin}
            - {name: cni-conf, mountPath: /etc/cni/net.d}
            - {name: api-server, mountPath: /etc/fabric-api-server, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # The API server's own address, in a cluster without kube-proxy.
        - name: api-server
          configMap: {name: fabric-api-server, optional: true}
        - name: host
          hostPath: {path: /}
        - name: lib
          hostPath: {path: /var/lib, type: Directory}
        - name: run
          hostPath: {path: /run, type: Directory}
        - name: sysctl
          hostPath: {path: /proc/sys/net, type: Directory}
        - name: cni-bin
          hostPath: {path: /var/lib/fabric/runtime/bin}
        - name: cni-conf
          hostPath: {path: /var/lib/fabric/runtime/conf}
        - name: default-cni-bin
          hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}
        - name: default-cni-conf
          hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}
        - name: tmp
          emptyDir: {}
{{- end }}
