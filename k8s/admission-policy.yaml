# Rendered from charts/fabric/templates/admission-policy.yaml by make manifests: change it there.
# RBAC can't limit a right to one node or to some fields, and the status subresources accept changes of labels too. These policies do (Kubernetes 1.30).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-nodes
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: ["nodes","nodes/status"], scope: "*"}
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only its own Node
      expression: object.metadata.name == variables.node
    - message: a Fabric agent may not change a Node's metadata
      expression: |-
        [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
    - message: a Fabric agent may change a Node's spec only by removing the startup taint
      expression: |-
        [dyn(object).?spec.orValue({})].all(n, [dyn(oldObject).?spec.orValue({})].all(o,
        n.all(k, k == 'taints' || k in o && n[k] == o[k]) && o.all(k, k == 'taints' || k in n)))
        && object.?spec.?taints.orValue([]).all(t, t in oldObject.?spec.?taints.orValue([]))
        && oldObject.?spec.?taints.orValue([]).all(t, t.key == "" || t in object.?spec.?taints.orValue([]))
    - message: a Fabric agent may change only the condition NetworkUnavailable and the bridge resources in a Node's status
      expression: |-
        [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
        n.all(k, k in ['conditions', 'capacity'] || k in o && n[k] == o[k]) && o.all(k, k in ['conditions', 'capacity'] || k in n)))
        && [dyn(object).?status.?capacity.orValue({})].all(n, [dyn(oldObject).?status.?capacity.orValue({})].all(o,
        n.all(k, k.startsWith("ovs-cni.network.kubevirt.io/") || k in o && n[k] == o[k]) && o.all(k, k.startsWith("ovs-cni.network.kubevirt.io/") || k in n)))
        && object.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
          == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-pods
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: ["pods/status"], scope: "*"}
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only the pods of its own node
      expression: variables.node != '' && oldObject.spec.?nodeName.orValue('') == variables.node
    - message: a Fabric agent may change only the annotations that list a pod's interfaces
      expression: |-
        [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList'] || k in o && n[k] == o[k]) && o.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList'] || k in n)))
        && object.?status == oldObject.?status
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-services
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: ["services/status"], scope: "*"}
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only a Service's status.loadBalancer
      expression: |-
        [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
        && [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
        n.all(k, k == 'loadBalancer' || k in o && n[k] == o[k]) && o.all(k, k == 'loadBalancer' || k in n)))
    - message: a Fabric agent may not change a Service of another load balancer class
      expression: object.spec.?loadBalancerClass.orValue('fabric.cni.dev/load-balancer') == 'fabric.cni.dev/load-balancer'
    - message: a Fabric agent may give a Service only IP addresses
      expression: object.?status.?loadBalancer.?ingress.orValue([]).all(i, has(i.ip) && !has(i.hostname))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-authority
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: ["secrets"], scope: "*"}
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may create the certificate authority, but not replace it (docs/operate/security.md)
      expression: size(oldObject.?data.orValue({})) == 0
    - message: a Fabric agent may not change a Secret's metadata, or make it immutable
      expression: |-
        [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
        && object.?immutable == oldObject.?immutable
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-nodes
spec:
  policyName: fabric-nodes
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-pods
spec:
  policyName: fabric-pods
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-services
spec:
  policyName: fabric-services
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-authority
spec:
  policyName: fabric-authority
  validationActions: [Deny]
