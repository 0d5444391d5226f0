{{- $enabled := .Values.admissionPolicy.enabled }}
{{- if eq (toString $enabled) "auto" }}
  {{- $enabled = semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
{{- end }}
{{- if $enabled }}
{{- $options := include "fabric.options" . | fromYaml }}
{{- $taint := get $options "startup-taint" | toJson }}
{{- $prefix := printf "%s/" (get $options "bridge-marker-prefix" | default "ovs-cni.network.kubevirt.io") | toJson }}
{{- $metadata := dict "path" "metadata" "except" "k in ['managedFields', 'resourceVersion']" }}
# RBAC can't limit a right to one node or to some fields, and the status subresources accept changes of labels too. These policies do (Kubernetes 1.30).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-nodes
spec:
  {{- include "fabric.agentUpdates" (list "nodes" "nodes/status") | nindent 2 }}
  validations:
    - message: a Fabric agent may change only its own Node
      expression: object.metadata.name == variables.node
    - message: a Fabric agent may not change a Node's metadata
      expression: |-
        {{- include "fabric.unchanged" $metadata | nindent 8 }}
    - message: a Fabric agent may change a Node's spec only by removing the startup taint
      expression: |-
        {{- include "fabric.unchanged" (dict "path" "spec" "except" "k == 'taints'") | nindent 8 }}
        && object.?spec.?taints.orValue([]).all(t, t in oldObject.?spec.?taints.orValue([]))
        && oldObject.?spec.?taints.orValue([]).all(t, t.key == {{ $taint }} || t in object.?spec.?taints.orValue([]))
    - message: a Fabric agent may change only the condition NetworkUnavailable and the bridge resources in a Node's status
      expression: |-
        {{- include "fabric.unchanged" (dict "path" "status" "except" "k in ['conditions', 'capacity']") | nindent 8 }}
        && {{ include "fabric.unchanged" (dict "path" "status.?capacity" "except" (printf "k.startsWith(%s)" $prefix)) | indent 8 | trim }}
        && object.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
          == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-pods
spec:
  {{- include "fabric.agentUpdates" (list "pods/status") | nindent 2 }}
  validations:
    - message: a Fabric agent may change only the pods of its own node
      expression: variables.node != '' && oldObject.spec.?nodeName.orValue('') == variables.node
    - message: a Fabric agent may change only the annotations that list a pod's interfaces
      expression: |-
        {{- $notes := "k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList']" }}
        {{- include "fabric.unchanged" (dict "path" "metadata" "except" "k in ['managedFields', 'resourceVersion', 'annotations']") | nindent 8 }}
        && {{ include "fabric.unchanged" (dict "path" "metadata.?annotations" "except" $notes) | indent 8 | trim }}
        && object.?status == oldObject.?status
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-services
spec:
  {{- include "fabric.agentUpdates" (list "services/status") | nindent 2 }}
  validations:
    - message: a Fabric agent may change only a Service's status.loadBalancer
      expression: |-
        {{- include "fabric.unchanged" $metadata | nindent 8 }}
        && {{ include "fabric.unchanged" (dict "path" "status" "except" "k == 'loadBalancer'") | indent 8 | trim }}
    - message: a Fabric agent may not change a Service of another load balancer class
      expression: object.spec.?loadBalancerClass.orValue('fabric.cni.dev/load-balancer') == 'fabric.cni.dev/load-balancer'
    - message: a Fabric agent may give a Service only IP addresses
      expression: object.?status.?loadBalancer.?ingress.orValue([]).all(i, has(i.ip) && !has(i.hostname))
    {{- with .Values.admissionPolicy.loadBalancerCidrs }}
    - message: a Fabric agent may give a Service only addresses of the chart's admissionPolicy.loadBalancerCidrs
      expression: |-
        object.?status.?loadBalancer.?ingress.orValue([]).all(i, !has(i.ip) || {{ toJson . }}.exists(c, cidr(c).containsIP(i.ip)))
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-authority
spec:
  {{- include "fabric.agentUpdates" (list "secrets") | nindent 2 }}
  validations:
    - message: a Fabric agent may create the certificate authority, but not replace it (docs/operate/security.md)
      expression: size(oldObject.?data.orValue({})) == 0
    - message: a Fabric agent may not change a Secret's metadata, or make it immutable
      expression: |-
        {{- include "fabric.unchanged" $metadata | nindent 8 }}
        && object.?immutable == oldObject.?immutable
{{- range list "fabric-nodes" "fabric-pods" "fabric-services" "fabric-authority" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ . }}
spec:
  policyName: {{ . }}
  validationActions: [Deny]
{{- end }}
{{- end }}
