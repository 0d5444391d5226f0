{{- $enabled := .Values.admissionPolicy.enabled }}
{{- if eq (toString $enabled) "auto" }}
  {{- $enabled = semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
{{- end }}
{{- if $enabled }}
{{- $options := include "fabric.options" . | fromYaml }}
{{- $taint := get $options "startup-taint" | toJson }}
{{- $prefix := printf "%s/" (get $options "bridge-marker-prefix" | default "ovs-cni.network.kubevirt.io") | toJson }}
{{- $metadata := dict "path" "metadata" "except" "k in ['managedFields', 'resourceVersion']" }}
{{- $fabric := list "fabric.cni.dev" }}
# RBAC can't limit a right to one node or to some fields, and the status subresources accept changes of labels too. These policies do (Kubernetes 1.30).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-nodes
spec:
  {{- include "fabric.agentWrites" (dict "resources" (list "nodes" "nodes/status")) | nindent 2 }}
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
  {{- include "fabric.agentWrites" (dict "resources" (list "pods/status")) | nindent 2 }}
  validations:
    - message: a Fabric agent may change only the pods of its own node
      expression: variables.node != '' && oldObject.spec.?nodeName.orValue('') == variables.node
    - message: a Fabric agent may change only the annotations that list a pod's interfaces and its pool
      expression: |-
        {{- $notes := "k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList', 'fabric.cni.dev/assigned-ip-pool']" }}
        {{- include "fabric.unchanged" (dict "path" "metadata" "except" "k in ['managedFields', 'resourceVersion', 'annotations']") | nindent 8 }}
        && {{ include "fabric.unchanged" (dict "path" "metadata.?annotations" "except" $notes) | indent 8 | trim }}
        && object.?status == oldObject.?status
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-services
spec:
  {{- include "fabric.agentWrites" (dict "resources" (list "services/status")) | nindent 2 }}
  validations:
    - message: a Fabric agent may change only a Service's status.loadBalancer
      expression: |-
        {{- include "fabric.unchanged" $metadata | nindent 8 }}
        && {{ include "fabric.unchanged" (dict "path" "status" "except" "k == 'loadBalancer'") | indent 8 | trim }}
    - message: a Fabric agent may not change a Service of another load balancer class
      expression: |-
        object.spec.?loadBalancerClass.orValue('') in ['', 'fabric.cni.dev/load-balancer', 'io.cilium/bgp-control-plane', 'io.cilium/l2-announcer']
    - message: a Fabric agent may give a Service only IP addresses
      expression: object.?status.?loadBalancer.?ingress.orValue([]).all(i, has(i.ip) && !has(i.hostname))
    # No AddressPool may have these. A policy can't ask whether any pool has an address: it would have to hold for each pool.
    - message: a Fabric agent may not give a Service a loopback, link-local, multicast or reserved address
      expression: |-
        object.?status.?loadBalancer.?ingress.orValue([]).all(i, !has(i.ip)
          || i.ip.matches('^([1-9][0-9]*[.]|[1-9a-f][0-9a-f]{2,3}:)')
          && !i.ip.matches('^(127[.]|169[.]0*254[.]|22[4-9][.]|2[3-5][0-9][.]|fe[89ab].:|ff..:)'))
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
  {{- include "fabric.agentWrites" (dict "resources" (list "secrets")) | nindent 2 }}
  validations:
    - message: a Fabric agent may create the certificate authority, but not replace it (docs/operate/security.md)
      expression: size(oldObject.?data.orValue({})) == 0
    - message: a Fabric agent may not change a Secret's metadata, or make it immutable
      expression: |-
        {{- include "fabric.unchanged" $metadata | nindent 8 }}
        && object.?immutable == oldObject.?immutable
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-events
spec:
  {{- include "fabric.agentWrites" (dict "operations" (list "CREATE" "UPDATE") "resources" (list "events")) | nindent 2 }}
  validations:
    - message: a Fabric agent may create Events only as fabric-node on its own node
      expression: |-
        request.operation != 'CREATE' || object.?source.?component.orValue('') == 'fabric-node' && object.?source.?host.orValue('') == variables.node
        && object.?reportingComponent.orValue('') == 'fabric.cni.dev/fabric-node' && object.?reportingInstance.orValue('') == variables.node
    - message: a Fabric agent may change only the count, time and message of Fabric's Events
      expression: |-
        request.operation != 'UPDATE' || oldObject.?source.?component.orValue('') == 'fabric-node'
        && dyn(object).all(k, k in ['metadata', 'count', 'lastTimestamp', 'message'] || k in dyn(oldObject) && dyn(object)[k] == dyn(oldObject)[k])
        && {{ include "fabric.unchanged" $metadata | indent 8 | trim }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-finalizers
spec:
  {{- include "fabric.agentWrites" (dict "groups" $fabric "resources" (list "networks" "podippools")) | nindent 2 }}
  validations:
    - message: a Fabric agent may change only its finalizer on a Network or a PodIPPool
      expression: |-
        {{- include "fabric.onlyFinalizer" (dict "finalizers" (list "fabric.cni.dev/network" "fabric.cni.dev/ip-protection")) | nindent 8 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-ovn4nfv
spec:
  {{- $ovn4nfv := list "networks" "providernetworks" "networkchainings" "onapnetworks" }}
  {{- include "fabric.agentWrites" (dict "groups" (list "k8s.plugin.opnfv.org" "kubernetes.onap.io") "resources" $ovn4nfv) | nindent 2 }}
  validations:
    - message: a Fabric agent may change only the finalizer and the annotation fabric.cni.dev/vni on an object of ovn4nfv
      expression: |-
        {{- $finalizers := list "fabric.cni.dev/network" "nfnCleanUpNetwork" "nfnCleanUpProviderNetwork" "nfnCleanUpNetworkChain" }}
        {{- include "fabric.onlyFinalizer" (dict "finalizers" $finalizers "annotation" "fabric.cni.dev/vni") | nindent 8 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-claims
spec:
  {{- include "fabric.agentWrites" (dict "groups" $fabric "operations" (list "CREATE" "UPDATE" "DELETE") "resources" (list "podipclaims")) | nindent 2 }}
  validations:
    - message: a Fabric agent may create and delete only PodIPClaims with the annotation fabric.cni.dev/created-for
      expression: |-
        request.operation == 'UPDATE'
        || 'fabric.cni.dev/created-for' in (request.operation == 'CREATE' ? dyn(object) : dyn(oldObject)).metadata.?annotations.orValue({})
    - message: a Fabric agent may change only its finalizer on a PodIPClaim, and the owner of one that belongs to a pod or a StatefulSet
      expression: |-
        {{- $finalizer := dict "finalizers" (list "fabric.cni.dev/ip-protection") }}
        {{- $owner := merge (dict "annotation" "fabric.cni.dev/created-for" "fields" (list "ownerReferences")) $finalizer }}
        request.operation != 'UPDATE' || ('fabric.cni.dev/created-for' in oldObject.metadata.?annotations.orValue({})
          || oldObject.metadata.?ownerReferences.orValue([]).exists(r, r.kind in ['Pod', 'StatefulSet'])
        ? {{ include "fabric.onlyFinalizer" $owner | indent 10 | trim }}
        : {{ include "fabric.onlyFinalizer" $finalizer | indent 10 | trim }})
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-node-networks
spec:
  {{- $nodeNetworks := list "nodenetworks" "nodenetworks/status" }}
  {{- include "fabric.agentWrites" (dict "groups" $fabric "operations" (list "CREATE" "UPDATE") "resources" $nodeNetworks) | nindent 2 }}
  validations:
    - message: a Fabric agent may create only its own NodeNetwork
      expression: request.operation != 'CREATE' || object.metadata.name == variables.node
    # The leader reports the agents that are down.
    - message: a Fabric agent may change another node's NodeNetwork only by marking it as not Ready
      expression: |-
        request.operation != 'UPDATE' || object.metadata.name == variables.node
        || {{ include "fabric.unchanged" (dict "path" "status" "except" "k == 'conditions'") | indent 8 | trim }}
        && object.?status.?conditions.orValue([]).filter(c, c.type != 'Ready') == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'Ready')
        && object.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status != 'True')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-node-network-deletions
spec:
  # The policy is evaluated once for each Node.
  paramKind: {apiVersion: v1, kind: Node}
  {{- include "fabric.agentWrites" (dict "groups" $fabric "operations" (list "DELETE") "resources" (list "nodenetworks")) | nindent 2 }}
  validations:
    - message: a Fabric agent may delete only a NodeNetwork whose Node is gone
      expression: oldObject.metadata.name != params.metadata.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-policy-status
spec:
  {{- include "fabric.agentWrites" (dict "groups" (list "policy.networking.k8s.io") "resources" (list "clusternetworkpolicies/status")) | nindent 2 }}
  validations:
    - message: a Fabric agent may change only its own condition of a ClusterNetworkPolicy
      expression: |-
        object.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
          == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
{{- range list "nodes" "pods" "services" "authority" "events" "finalizers" "ovn4nfv" "claims" "node-networks" "node-network-deletions" "policy-status" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-{{ . }}
spec:
  policyName: fabric-{{ . }}
  validationActions: [Deny]
  {{- if eq . "node-network-deletions" }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  {{- end }}
{{- end }}
{{- end }}
