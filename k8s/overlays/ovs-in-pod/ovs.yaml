# Rendered from charts/fabric/templates/ovs.yaml by make manifests: change it there.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: fabric-ovs
  namespace: fabric-system
  labels: {app.kubernetes.io/name: fabric-ovs}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-ovs}
  # A restart of ovs-vswitchd stops forwarding for a moment, so when it happens is the operator's choice.
  updateStrategy:
    type: OnDelete
  template:
    metadata:
      labels: {app.kubernetes.io/name: fabric-ovs}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      tolerations:
      - operator: Exists
      containers:
        # make image builds it; any other with Open vSwitch 3.1 or later and a shell will do.
        - name: ovsdb-server
          image: fabric-ovs:dev
          imagePullPolicy: IfNotPresent
          command: [sh, -ec]
          args:
            - |
              # A new machine has no database yet; one of an older version gets the new schema.
              db=/etc/openvswitch/conf.db schema=/usr/share/openvswitch/vswitch.ovsschema
              [ -e "$db" ] || ovsdb-tool create "$db" "$schema"
              [ "$(ovsdb-tool needs-conversion "$db" "$schema")" = no ] || ovsdb-tool convert "$db" "$schema"
              exec ovsdb-server "$db" --remote=punix:/var/run/openvswitch/db.sock --pidfile -vconsole:info -vfile:off
          securityContext:
            # Where SELinux enforces, an ordinary container may not write to the host's directories.
            seLinuxOptions: {type: spc_t}
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /var/run/openvswitch}
            - {name: database, mountPath: /etc/openvswitch}
        - name: ovs-vswitchd
          image: fabric-ovs:dev
          imagePullPolicy: IfNotPresent
          command: [sh, -ec]
          args:
            - |
              until ovs-vsctl --no-wait --timeout=2 init; do sleep 1; done
              ovs-vsctl --no-wait set Open_vSwitch . "ovs_version=$(ovs-vswitchd --version | sed -n 's/.*) //p;q')"
              # Only the kernel datapath needs it; where there is no such module, bridges are of the userspace datapath.
              modprobe openvswitch || true
              # After a restart the kernel still has its flows. They stay until the agent has restored the tables and clears the flag, at most 10 s.
              if ip link show ovs-system >/dev/null 2>&1; then
                mark=fabric.cni.dev/flow-restore-wait
                ovs-vsctl --no-wait set Open_vSwitch . other_config:flow-restore-wait=true "external_ids:\"$mark\"=true"
                (sleep 10; ovs-vsctl --no-wait remove Open_vSwitch . other_config flow-restore-wait -- remove Open_vSwitch . external_ids "\"$mark\"") &
              fi
              exec ovs-vswitchd unix:/var/run/openvswitch/db.sock --pidfile --mlockall -vconsole:info -vfile:off
          securityContext:
            # It loads a kernel module and makes devices.
            privileged: true
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - {name: run, mountPath: /var/run/openvswitch}
            - {name: modules, mountPath: /lib/modules, readOnly: true}
      volumes:
        # Its sockets, which the agent mounts too.
        - name: run
          hostPath: {path: /var/run/openvswitch, type: DirectoryOrCreate}
        # The bridges outlive the pod. On Debian /etc/openvswitch has only links to here.
        - name: database
          hostPath: {path: /var/lib/openvswitch, type: DirectoryOrCreate}
        - name: modules
          hostPath: {path: /lib/modules}
