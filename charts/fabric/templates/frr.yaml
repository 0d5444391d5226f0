{{- if and (eq (get .Values.options "bgp" | toString) "frr") (not .Values.uninstall.enabled) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: fabric-frr
  namespace: fabric-system
  labels: {app.kubernetes.io/name: fabric-frr}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-frr}
  updateStrategy:
    {{- include "fabric.updateStrategy" .Values.bgp.updateStrategy | nindent 4 }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: fabric-frr}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true
      {{- include "fabric.scheduling" . | nindent 6 }}
      containers:
        - name: frr
          image: {{ include "fabric.image" .Values.bgp.image }}
          imagePullPolicy: {{ .Values.bgp.image.pullPolicy }}
          securityContext:
            capabilities:
              drop: [ALL]
              add:
                # FRR's daemons exit unless they have all four.
                - NET_ADMIN
                - NET_RAW
                - NET_BIND_SERVICE
                - SYS_ADMIN
                # They run as the user frr, in a directory of their own. The script that starts them stays root.
                - SETUID
                - SETGID
                - CHOWN
                - FOWNER
                - DAC_OVERRIDE
                - KILL
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            # Where SELinux enforces, an ordinary container may not write to the host's directories.
            seLinuxOptions: {type: spc_t}
          resources:
            {{- toYaml .Values.bgp.resources | nindent 12 }}
          readinessProbe:
            exec: {command: [test, -S, /run/fabric/frr/bgpd.vty]}
          volumeMounts:
            - {name: run, mountPath: /run/fabric/frr}
            - {name: tmp, mountPath: /var/tmp}
      volumes:
        # Its sockets and configuration, which the agent writes.
        - name: run
          hostPath: {path: /run/fabric/frr, type: DirectoryOrCreate}
        - name: tmp
          emptyDir: {}
{{- end }}
