# Rendered from charts/fabric/templates/daemonset.yaml by make manifests: change it there.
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
    rollingUpdate:
      maxUnavailable: 10%
    type: RollingUpdate
  # The time in which a ready agent updates its NodeNetwork.
  minReadySeconds: 2
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fabric-node
    spec:
      serviceAccountName: fabric-node
      # A node's tunnels, gateway and pods' host ends are in the host's own namespace.
      hostNetwork: true
      dnsPolicy: Default
      # A Service named fabric… would put FABRIC_… variables here, which the agent refuses.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      tolerations:
      - operator: Exists
      initContainers:
        # Where the container runtime looks for plugins differs between nodes, and a pod's volumes do not: this links to it from the state
        # directory. Of the two containers only this one sees the host's root directory. It has no capability, and ends at once.
        - name: find-runtime
          image: fabric:dev
          imagePullPolicy: IfNotPresent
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
      containers:
        - name: fabric-node
          image: fabric:dev
          imagePullPolicy: IfNotPresent
          env:
            - {name: FABRIC_CONFIG, value: /etc/fabric/fabric.yaml}
            - name: FABRIC_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            # Saves 12 to 21 MiB: each thread that SQLite has been in keeps an arena otherwise.
            - {name: MALLOC_ARENA_MAX, value: "1"}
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
            requests:
              cpu: 100m
              memory: 250Mi
          startupProbe:
            httpGet: {host: "127.0.0.1", port: 9440, path: /startupz}
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: {host: "127.0.0.1", port: 9440, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {host: "127.0.0.1", port: 9440, path: /healthz}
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
      volumes:
        - name: config
          configMap: {name: fabric-node}
        # Open vSwitch's sockets. If the host is to provide the directory, the pod waits for it.
        - name: ovs
          hostPath: {path: /var/run/openvswitch, type: DirectoryOrCreate}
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
        # .NET's own diagnostic socket and extracted libraries.
        - name: tmp
          emptyDir: {}
