{{/*
Ends an object's annotations, and adds its labels. It makes the object a hook, which helm upgrade applies and helm rollback leaves alone:
an earlier definition would drop its objects' newer fields, and a volume can't shrink.
The arguments are the root, and the object's apiVersion, kind, namespace, name and labels.

A hook can update an object only by server-side apply. So the object stays a part of the release with Helm 3, without a cluster (as in Argo CD),
and once Helm has written it client-side or another tool has applied it. The agents' ConfigMap shows that for the release as a whole.
*/}}
{{- define "fabric.survivesRollback" -}}
{{- $root := first . }}
{{- $isHook := and (hasPrefix "v4." $root.Capabilities.HelmVersion.Version) (lookup "v1" "Namespace" "" "kube-system") }}
{{- range compact (list (lookup (index . 1) (index . 2) (index . 3) (index . 4)) (lookup "v1" "ConfigMap" "fabric-system" "fabric-node")) }}
  {{- $writers := list }}
  {{- range .metadata.managedFields }}
    {{- if and (not .subresource) (or (eq .manager "helm") (eq .operation "Apply")) }}
      {{- $writers = append $writers (printf "%s/%s" .manager .operation) }}
    {{- end }}
  {{- end }}
  {{- $isHook = and $isHook (eq (join "," $writers) "helm/Apply") }}
{{- end }}
{{- if $isHook }}
    helm.sh/hook: pre-install,pre-upgrade
    # Without a policy, Helm would delete the object before each upgrade.
    helm.sh/hook-delete-policy: never
    # With these and the label, a later revision may take it back into the release.
    meta.helm.sh/release-name: {{ $root.Release.Name | quote }}
    meta.helm.sh/release-namespace: {{ $root.Release.Namespace }}
{{- end }}
{{- with merge (empty $isHook | ternary dict (dict "app.kubernetes.io/managed-by" "Helm")) (last .) }}
  labels:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{/* The same for a CustomResourceDefinition. The arguments are the root, its name, and optionally its labels. */}}
{{- define "fabric.crdSurvivesRollback" -}}
{{- include "fabric.survivesRollback" (list (first .) "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (index . 1) (gt (len .) 2 | ternary (last .) dict)) }}
{{- end }}
