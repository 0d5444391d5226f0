{{- if (.Values.history).enabled }}
{{- with .Values.history }}
{{- if not (and .s3 .volume .retention .questions) }}
  {{- fail "the defaults of history are missing, because --reuse-values has kept an earlier chart's: use --reset-then-reuse-values" }}
{{- end }}
{{- if $.Values.uninstall.enabled }}
  {{- fail "Fabric can't be removed from a node that runs the history server: set history.enabled=false too" }}
{{- end }}
{{- if and (gt (int .replicas) 1) (not .s3.url) }}
  {{- fail "history.replicas is above 1, but a volume serves only one: set history.s3.url" }}
{{- end }}
{{- if and .s3.secretName .s3.roleArn }}
  {{- fail "history.s3.secretName and history.s3.roleArn are both set: choose one source of credentials" }}
{{- end }}
{{- $usesApi := or .questions.enabled .createCertificates .verifyNodes | empty | not }}
{{- $assumesRole := and .s3.url .s3.roleArn }}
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
      annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: "true"}
    spec:
      serviceAccountName: fabric-history
      automountServiceAccountToken: {{ $usesApi }}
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
            {{- if $usesApi }}
            - --kubernetes=in-cluster
            - --verify-nodes={{ ternary "on" "off" .verifyNodes }}
            - --create-certificates={{ empty .createCertificates | ternary "off" "on" }}
            - --questions={{ empty .questions.enabled | ternary "off" "on" }}
            {{- end }}
            {{- if .questions.enabled }}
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
            {{- with .s3.stsEndpoint }}
            - {{ printf "--sts-endpoint=%s" . | quote }}
            {{- end }}
            {{- with .s3.secretName }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
            {{- end }}
            {{- end }}
          env:
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            {{- if $assumesRole }}
            - {name: AWS_ROLE_ARN, value: {{ quote .s3.roleArn }}}
            - {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /etc/fabric-s3-token/token}
            {{- end }}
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
          resources: {{ include "fabric.history.resources" . }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            # Questions need /tmp, the only folder that this user can write. An emptyDir would block kubectl drain.
            readOnlyRootFilesystem: {{ or .tmpVolume (not .questions.enabled) | empty | not }}
          volumeMounts:
            - {name: tls, mountPath: /etc/fabric-history-server, readOnly: true}
            {{- if .tmpVolume }}
            - {name: tmp, mountPath: /tmp}
            {{- end }}
            {{- if $assumesRole }}
            - {name: s3-token, mountPath: /etc/fabric-s3-token, readOnly: true}
            {{- end }}
            {{- if not .s3.url }}
            - {name: storage, mountPath: /var/lib/fabric-history}
            {{- end }}
            {{- if .s3.caConfigMap }}
            - {name: s3-ca, mountPath: /etc/fabric-s3, readOnly: true}
            {{- end }}
      volumes:
        - name: tls
          secret: {secretName: fabric-history-server}
        {{- with .tmpVolume }}
        - {{ merge (dict "name" "tmp") . | toJson }}
        {{- end }}
        {{- if $assumesRole }}
        - name: s3-token
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: {{ .s3.audience | default "sts.amazonaws.com" | quote }}}
        {{- end }}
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
  {{- with (.serviceAccount).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- if .createCertificates }}
{{- range list "fabric-history-server" "fabric-history-agent" }}
{{- $stored := lookup "v1" "Secret" "fabric-system" . }}
---
# The server fills it in; applying this again leaves what is there.
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  namespace: fabric-system
{{- /* An earlier chart has generated these itself. Helm would remove the data, and the type can't be changed. */}}
{{- if eq (toString $stored.type) "kubernetes.io/tls" }}
type: kubernetes.io/tls
data: {{ toJson $stored.data }}
{{- else }}
type: Opaque
{{- end }}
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
