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
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["nodes","nodes/status"]
        scope: "*"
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
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["pods/status"]
        scope: "*"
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
    - message: a Fabric agent may change only the annotations that list a pod's interfaces and its pool
      expression: |-
        [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList', 'fabric.cni.dev/assigned-ip-pool'] || k in o && n[k] == o[k]) && o.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList', 'fabric.cni.dev/assigned-ip-pool'] || k in n)))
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
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["services/status"]
        scope: "*"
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
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["secrets"]
        scope: "*"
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
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-events
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: ["CREATE","UPDATE"]
        resources: ["events"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may create Events only as fabric-node on its own node
      expression: |-
        request.operation != 'CREATE' || object.?source.?component.orValue('') == 'fabric-node' && object.?source.?host.orValue('') == variables.node
        && object.?reportingComponent.orValue('') == 'fabric.cni.dev/fabric-node' && object.?reportingInstance.orValue('') == variables.node
    - message: a Fabric agent may change only the count, time and message of Fabric's Events
      expression: |-
        request.operation != 'UPDATE' || oldObject.?source.?component.orValue('') == 'fabric-node'
        && dyn(object).all(k, k in ['metadata', 'count', 'lastTimestamp', 'message'] || k in dyn(oldObject) && dyn(object)[k] == dyn(oldObject)[k])
        && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-finalizers
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["fabric.cni.dev"]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["networks","podippools"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only its finalizer on a Network or a PodIPPool
      expression: |-
        object.?spec == oldObject.?spec
        && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k == "" || k in o && n[k] == o[k]) && o.all(k, k == "" || k in n)))
        && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","fabric.cni.dev/ip-protection"]))
          == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","fabric.cni.dev/ip-protection"]))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-ovn4nfv
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["k8s.plugin.opnfv.org","kubernetes.onap.io"]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["networks","providernetworks","networkchainings","onapnetworks"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only the finalizer and the annotation fabric.cni.dev/vni on an object of ovn4nfv
      expression: |-
        object.?spec == oldObject.?spec
        && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k == "fabric.cni.dev/vni" || k in o && n[k] == o[k]) && o.all(k, k == "fabric.cni.dev/vni" || k in n)))
        && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","nfnCleanUpNetwork","nfnCleanUpProviderNetwork","nfnCleanUpNetworkChain"]))
          == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","nfnCleanUpNetwork","nfnCleanUpProviderNetwork","nfnCleanUpNetworkChain"]))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-claims
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["fabric.cni.dev"]
        apiVersions: ["*"]
        operations: ["CREATE","UPDATE","DELETE"]
        resources: ["podipclaims"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may create and delete only PodIPClaims with the annotation fabric.cni.dev/created-for
      expression: |-
        request.operation == 'UPDATE'
        || 'fabric.cni.dev/created-for' in (request.operation == 'CREATE' ? dyn(object) : dyn(oldObject)).metadata.?annotations.orValue({})
    - message: a Fabric agent may change only its finalizer on a PodIPClaim, and the owner of one that belongs to a pod or a StatefulSet
      expression: |-
        request.operation != 'UPDATE' || ('fabric.cni.dev/created-for' in oldObject.metadata.?annotations.orValue({})
          || oldObject.metadata.?ownerReferences.orValue([]).exists(r, r.kind in ['Pod', 'StatefulSet'])
        ? object.?spec == oldObject.?spec
          && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
          n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations","ownerReferences"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations","ownerReferences"] || k in n)))
          && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
          n.all(k, k == "fabric.cni.dev/created-for" || k in o && n[k] == o[k]) && o.all(k, k == "fabric.cni.dev/created-for" || k in n)))
          && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
            == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
        : object.?spec == oldObject.?spec
          && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
          n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
          && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
          n.all(k, k == "" || k in o && n[k] == o[k]) && o.all(k, k == "" || k in n)))
          && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
            == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"])))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-node-networks
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["fabric.cni.dev"]
        apiVersions: ["*"]
        operations: ["CREATE","UPDATE"]
        resources: ["nodenetworks","nodenetworks/status"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may create only its own NodeNetwork
      expression: request.operation != 'CREATE' || object.metadata.name == variables.node
    # The leader reports the agents that are down.
    - message: a Fabric agent may change another node's NodeNetwork only by marking it as not Ready
      expression: |-
        request.operation != 'UPDATE' || object.metadata.name == variables.node
        || [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
        n.all(k, k == 'conditions' || k in o && n[k] == o[k]) && o.all(k, k == 'conditions' || k in n)))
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
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["fabric.cni.dev"]
        apiVersions: ["*"]
        operations: ["DELETE"]
        resources: ["nodenetworks"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may delete only a NodeNetwork whose Node is gone
      expression: oldObject.metadata.name != params.metadata.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-policy-status
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: ["policy.networking.k8s.io"]
        apiVersions: ["*"]
        operations: ["UPDATE"]
        resources: ["clusternetworkpolicies/status"]
        scope: "*"
  matchConditions:
    - name: is-agent
      expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
  variables:
    # The API server takes it from the pod to which the token is bound.
    - name: node
      expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
  validations:
    - message: a Fabric agent may change only its own condition of a ClusterNetworkPolicy
      expression: |-
        object.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
          == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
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
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-events
spec:
  policyName: fabric-events
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-finalizers
spec:
  policyName: fabric-finalizers
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-ovn4nfv
spec:
  policyName: fabric-ovn4nfv
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-claims
spec:
  policyName: fabric-claims
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-node-networks
spec:
  policyName: fabric-node-networks
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-node-network-deletions
spec:
  policyName: fabric-node-network-deletions
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-policy-status
spec:
  policyName: fabric-policy-status
  validationActions: [Deny]
