{{- with .Values.apiServer }}
{{- if .host }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-api-server
  namespace: fabric-system
data:
  host: {{ quote .host }}
  port: {{ quote .port }}
{{- end }}
{{- end }}
