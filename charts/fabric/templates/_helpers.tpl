{{- define "fabric.image" -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag }}{{ end }}
{{- end }}

{{/* The agent's options as it reads them. Helm has parsed on and off as booleans, and all numbers as floats. */}}
{{- define "fabric.options" -}}
{{- $options := dict "install-cni-bin" "/opt/cni/bin" "install-cni-conf" "/etc/cni/net.d" "sysctl-dir" "/host/proc/sys" }}
{{- if (.Values.history).enabled }}
  {{- $_ := set $options "history-server" "service:fabric-system/fabric-history" }}
  {{- if (.Values.history.questions).enabled }}
    {{- $_ := set $options "history-query-address" (printf ":%d" (int .Values.history.questions.agentPort)) }}
  {{- end }}
{{- end }}
{{- range $name, $value := .Values.options }}
  {{- if kindIs "bool" $value }}
    {{- $_ := set $options $name (ternary "on" "off" $value) }}
  {{- else if kindIs "float64" $value }}
    {{- $_ := set $options $name (int64 $value | toString) }}
  {{- else if kindIs "slice" $value }}
    {{- $_ := set $options $name (join "," $value) }}
  {{- else if not (kindIs "invalid" $value) }}
    {{- $_ := set $options $name (toString $value) }}
  {{- end }}
{{- end }}
{{- /* With any other store the agent would run without policies and Services. */}}
{{- if not (or (hasPrefix "kubernetes:" (get $options "cluster-store")) (hasKey $options "kubernetes")) }}
  {{- $_ := set $options "kubernetes" "in-cluster" }}
{{- end }}
{{- toYaml $options }}
{{- end }}

{{/* The part of a pod's spec that all DaemonSets share. */}}
{{- define "fabric.scheduling" -}}
{{- $spec := dict }}
{{- range $name, $value := pick .Values "priorityClassName" "nodeSelector" "affinity" "tolerations" "imagePullSecrets" }}
  {{- if $value }}
    {{- $_ := set $spec $name $value }}
  {{- end }}
{{- end }}
{{- if $spec }}{{ toYaml $spec }}{{ end }}
{{- end }}

{{/* The API server refuses rollingUpdate beside another type. */}}
{{- define "fabric.updateStrategy" -}}
{{- toYaml (eq .type "OnDelete" | ternary (dict "type" "OnDelete") .) }}
{{- end }}

{{/* Host and port of the agent's probes. */}}
{{- define "fabric.probe" -}}
{{- $address := get .Values.options "health-address" | default "127.0.0.1:9440" }}
{{- $port := regexFind "[0-9]+$" $address }}
{{- $host := trimSuffix (printf ":%s" $port) $address | trimAll "[]" }}
{{- printf "host: %q, port: %s" (has $host (list "" "0.0.0.0" "::") | ternary "127.0.0.1" $host) $port }}
{{- end }}

{{/* A CEL expression: the maps at .path in the old and the new object are equal, except for the keys k for which .except holds. */}}
{{- define "fabric.unchanged" -}}
[dyn(object).?{{ .path }}.orValue({})].all(n, [dyn(oldObject).?{{ .path }}.orValue({})].all(o,
n.all(k, {{ .except }} || k in o && n[k] == o[k]) && o.all(k, {{ .except }} || k in n)))
{{- end }}

{{/* A CEL expression: an update changes only these .finalizers, this .annotation, and these other .fields of the metadata. */}}
{{- define "fabric.onlyFinalizer" -}}
{{- $fields := concat (list "managedFields" "resourceVersion" "finalizers" "annotations") (.fields | default list) -}}
object.?spec == oldObject.?spec
&& {{ include "fabric.unchanged" (dict "path" "metadata" "except" (printf "k in %s" (toJson $fields))) }}
&& {{ include "fabric.unchanged" (dict "path" "metadata.?annotations" "except" (printf "k == %q" (.annotation | default ""))) }}
&& object.metadata.?finalizers.orValue([]).filter(f, !(f in {{ toJson .finalizers }}))
  == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in {{ toJson .finalizers }}))
{{- end }}

{{/* The part of a ValidatingAdmissionPolicy that limits it to the agents' .operations (by default updates) on these .resources of these .groups. */}}
{{- define "fabric.agentWrites" -}}
failurePolicy: Fail
matchConstraints:
  matchPolicy: Equivalent
  namespaceSelector: {}
  objectSelector: {}
  resourceRules:
    - apiGroups: {{ toJson (.groups | default (list "")) }}
      apiVersions: ["*"]
      operations: {{ toJson (.operations | default (list "UPDATE")) }}
      resources: {{ toJson .resources }}
      scope: "*"
matchConditions:
  - name: is-agent
    expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
variables:
  # The API server takes it from the pod to which the token is bound.
  - name: node
    expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
{{- end }}

{{/* The history server's resources. The default memory limit covers its own bounds and those of each question, and is never below the request. */}}
{{- define "fabric.history.resources" -}}
{{- $resources := deepCopy (.resources | default dict) }}
{{- $mebibytes := add 1024 (mul 512 (.questions.enabled | ternary (int .questions.parallel) 0)) }}
{{- $request := toString (($resources.requests).memory | default 0) }}
{{- $unit := regexFind "[A-Za-z]*$" $request }}
{{- $factor := get (dict "Ki" 1024 "k" 1e3 "Mi" 1048576 "M" 1e6 "Gi" 1073741824 "G" 1e9) $unit | default 1 }}
{{- $requested := divf (mulf (trimSuffix $unit $request) $factor) 1048576 | ceil | int64 }}
{{- toJson (merge $resources (dict "limits" (dict "memory" (printf "%dMi" (max $mebibytes $requested))))) }}
{{- end }}
