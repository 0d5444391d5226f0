{{- with .Values.monitoring }}
{{- if .podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: fabric-node
  namespace: fabric-system
  labels: {{ toJson .labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: fabric-node}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .podMonitor.interval }}
      relabelings:
        # The alerts and the dashboard name nodes by this label.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: instance}
{{- end }}
{{- if .alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: fabric
  namespace: fabric-system
  labels: {{ toJson .labels }}
spec:
  {{- $rules := $.Files.Get "monitoring/alerts.yaml" | fromYaml }}
  {{- $base := .alerts.manualUrl }}
  {{- range $rules.groups }}
    {{- range .rules }}
      {{- if $base }}
        {{- $_ := set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $base) .annotations.runbook_url) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-dashboard
  namespace: fabric-system
  labels: {{ toJson .dashboard.labels }}
data:
  fabric.json: {{ $.Files.Get "monitoring/dashboard.json" | toJson }}
{{- end }}
{{- end }}
