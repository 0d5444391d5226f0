{{- if (.Values.history).enabled }}
{{- with .Values.history }}
{{- if not (and .s3 .volume .retention .questions) }}
  {{- fail "the defaults of history are missing, because --reuse-values has kept an earlier chart's: use --reset-then-reuse-values" }}
{{- end }}
{{- if $.Values.uninstall.enabled }}
  {{- fail "the history server's pod needs the agents to end: upgrade with history.enabled=false first" }}
{{- end }}
{{- if and (gt (int .replicas) 1) (not .s3.url) }}
  {{- fail "history.replicas is above 1, but a volume serves only one: set history.s3.url" }}
{{- end }}
{{- if and .s3.url (not .s3.secretName) }}
  {{- fail "history.s3.url needs history.s3.secretName, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fabric-history
  namespace: fabric-system
spec:
  replicas: {{ .replicas }}
  {{- if not .s3.url }}
  # The volume attaches to one node at a time.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
  {{- end }}
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-history}
  template:
    metadata:
      labels: {app.kubernetes.io/name: fabric-history}
    spec:
      serviceAccountName: fabric-history
      automountServiceAccountToken: {{ .questions.enabled }}
      enableServiceLinks: false
      imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
      nodeSelector: {{ toJson .nodeSelector }}
      affinity: {{ toJson .affinity }}
      tolerations: {{ toJson .tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: fabric-history
          image: {{ include "fabric.image" $.Values.image | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [/usr/lib/fabric/fabric-history]
          args:
            - --retention={{ .retention }}
            - --size={{ .size }}
            {{- if .questions.enabled }}
            - --kubernetes=in-cluster
            - --agent=$(HOST_IP)
            - --agent-port={{ .questions.agentPort }}
            - --question-range={{ .questions.range }}
            - --questions-per-minute={{ .questions.perMinute }}
            - --parallel-questions={{ .questions.parallel }}
            {{- end }}
            {{- if .s3.url }}
            - {{ printf "--storage=%s" .s3.url | quote }}
            - {{ printf "--s3-region=%s" .s3.region | quote }}
            {{- with .s3.endpoint }}
            - {{ printf "--s3-endpoint=%s" . | quote }}
            {{- end }}
          envFrom:
            - secretRef: {name: {{ quote .s3.secretName }}}
            {{- end }}
          env:
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            {{- if .s3.caConfigMap }}
            - {name: SSL_CERT_FILE, value: /etc/fabric-s3/ca.crt}
            {{- end }}
          ports:
            - {name: agents, containerPort: 9445, protocol: TCP}
            - {name: metrics, containerPort: 9446, protocol: TCP}
            - {name: api, containerPort: 9447, protocol: TCP}
          readinessProbe:
            httpGet: {port: metrics, path: /healthz}
            periodSeconds: 5
            timeoutSeconds: 3
          resources: {{ toJson .resources }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: tls, mountPath: /etc/fabric-history-server, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if not .s3.url }}
            - {name: storage, mountPath: /var/lib/fabric-history}
            {{- end }}
            {{- if .s3.caConfigMap }}
            - {name: s3-ca, mountPath: /etc/fabric-s3, readOnly: true}
            {{- end }}
      volumes:
        - name: tls
          secret: {secretName: fabric-history-server}
        - name: tmp
          emptyDir: {}
        {{- if not .s3.url }}
        - name: storage
          persistentVolumeClaim: {claimName: fabric-history}
        {{- end }}
        {{- with .s3.caConfigMap }}
        - name: s3-ca
          configMap: {name: {{ quote . }}}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: fabric-history
  namespace: fabric-system
spec:
  selector: {app.kubernetes.io/name: fabric-history}
  ports:
    - {name: agents, port: 9445, protocol: TCP}
    - {name: api, port: 9447, protocol: TCP}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fabric-history
  namespace: fabric-system
{{- if not .s3.url }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: fabric-history
  namespace: fabric-system
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .volume.storageClassName }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ quote .volume.size }}}
{{- end }}
{{- if .createCertificates }}
{{- /* The authority's key is not kept, so both certificates are replaced if one is missing. */}}
{{- $stored := dict }}
{{- range list "server" "agent" }}
  {{- $_ := set $stored . (lookup "v1" "Secret" "fabric-system" (printf "fabric-history-%s" .)).data }}
{{- end }}
{{- if not (and $stored.server $stored.agent) }}
  {{- $ca := genCA "Fabric history" 3650 }}
  {{- range $role, $name := dict "server" "fabric-history" "agent" "fabric-node" }}
    {{- $own := genSignedCert $name nil (list $name (printf "%s.fabric-system.svc" $name)) 3650 $ca }}
    {{- $_ := set $stored $role (dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $own.Cert) "tls.key" (b64enc $own.Key)) }}
  {{- end }}
{{- end }}
{{- range $role, $data := $stored }}
---
apiVersion: v1
kind: Secret
metadata:
  name: fabric-history-{{ $role }}
  namespace: fabric-system
type: kubernetes.io/tls
data: {{ toJson $data }}
{{- end }}
{{- end }}
{{- if $.Values.monitoring.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: fabric-history
  namespace: fabric-system
  labels: {{ toJson $.Values.monitoring.labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-history}
  podMetricsEndpoints:
    - {port: metrics, interval: {{ $.Values.monitoring.podMonitor.interval }}}
{{- end }}
{{- end }}
{{- end }}
