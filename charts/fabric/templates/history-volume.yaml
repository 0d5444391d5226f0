{{- $volume := dict }}
{{- $stored := lookup "v1" "PersistentVolumeClaim" "fabric-system" "fabric-history" }}
{{- if and (.Values.history).enabled (not (.Values.history.s3).url) }}
  {{- $volume = .Values.history.volume }}
{{- else if and (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $stored) .Release.Name) (not $stored.metadata.deletionTimestamp) }}
  {{- /* The unused claim stays in the release until you delete it. Helm 3 can't roll back to an object that exists outside the release. */}}
  {{- $volume = dict "size" $stored.spec.resources.requests.storage "storageClassName" $stored.spec.storageClassName }}
{{- end }}
{{- with $volume }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: fabric-history
  namespace: fabric-system
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.survivesRollback" (list $ "v1" "PersistentVolumeClaim" "fabric-system" "fabric-history" dict) }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .storageClassName }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ quote .size }}}
{{- end }}
