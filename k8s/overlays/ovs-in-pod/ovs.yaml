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
              # containerd 2 leaves a limit of 1,024 files. This is what ovs-ctl sets.
              ulimit -n 65535 2>/dev/null || ulimit -n "$(ulimit -Hn)"
              grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4 >/tmp/mounted
              # A new machine has no database yet; one of an older version gets the new schema.
              db=/etc/openvswitch/conf.db schema=/usr/share/openvswitch/vswitch.ovsschema
              [ -e "$db" ] || ovsdb-tool create "$db" "$schema"
              [ "$(ovsdb-tool needs-conversion "$db" "$schema")" = no ] || ovsdb-tool convert "$db" "$schema"
              exec ovsdb-server "$db" --remote=punix:/var/run/openvswitch/db.sock --pidfile -vconsole:info -vfile:off
          # A container keeps the old directory when the host replaces /run/openvswitch.
          livenessProbe:
            exec:
              command:
                - sh
                - -ec
                - |
                  [ "$(grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4)" = "$(cat /tmp/mounted)" ]
                  [ -S /var/run/openvswitch/db.sock ]
            initialDelaySeconds: 10
            periodSeconds: 5
            timeoutSeconds: 30
          securityContext:
            # Where SELinux enforces, an ordinary container may not write to the host's directories.
            seLinuxOptions: {type: spc_t}
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /var/run/openvswitch, mountPropagation: HostToContainer}
            - {name: database, mountPath: /etc/openvswitch}
        - name: ovs-vswitchd
          image: fabric-ovs:dev
          imagePullPolicy: IfNotPresent
          command: [sh, -ec]
          args:
            - |
              # containerd 2 leaves a limit of 1,024 files. This is what ovs-ctl sets.
              ulimit -n 65535 2>/dev/null || ulimit -n "$(ulimit -Hn)"
              grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4 >/tmp/mounted
              until ovs-vsctl --no-wait --timeout=2 init; do sleep 1; done
              version=$(ovs-vswitchd --version | sed -n 's/.*) //p;q')
              ovs-vsctl --no-wait set Open_vSwitch . "ovs_version=$version"
              # Before 3.4 it locks the whole stack of each thread, and there are more threads than processors.
              case $version in 3.[0-3].*) lock= ;; *) lock=--mlockall ;; esac
              # Only the kernel datapath needs it; where there is no such module, bridges are of the userspace datapath.
              modprobe openvswitch || true
              # After a restart the kernel still has its flows. They stay until the agent has restored the tables and clears the flag, at most 10 s.
              if ip link show ovs-system >/dev/null 2>&1; then
                mark=fabric.cni.dev/flow-restore-wait
                ovs-vsctl --no-wait set Open_vSwitch . other_config:flow-restore-wait=true "external_ids:\"$mark\"=true"
                (sleep 10; ovs-vsctl --no-wait remove Open_vSwitch . other_config flow-restore-wait -- remove Open_vSwitch . external_ids "\"$mark\"") &
              fi
              exec ovs-vswitchd unix:/var/run/openvswitch/db.sock --pidfile $lock -vconsole:info -vfile:off
          # A container keeps the old directory when the host replaces /run/openvswitch.
          livenessProbe:
            exec:
              command:
                - sh
                - -ec
                - |
                  [ "$(grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4)" = "$(cat /tmp/mounted)" ]
            initialDelaySeconds: 10
            periodSeconds: 5
            timeoutSeconds: 30
            # Later than ovsdb-server: the kubelet restarts one container at a time, and this one waits for the database.
            failureThreshold: 5
          securityContext:
            # It loads a kernel module and makes devices.
            privileged: true
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - {name: run, mountPath: /var/run/openvswitch, mountPropagation: HostToContainer}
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
