{{- if .Values.crds.ovn4nfv }}
# The kinds of ovn4nfv, Nodus and ONAP, for a cluster that never had them: kubectl create -f ovn4nfv.yaml leaves those
# that are there alone. Fabric makes a virtual network of each object; see docs/reference/compatibility.md.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: networks.k8s.plugin.opnfv.org
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "networks.k8s.plugin.opnfv.org") }}
spec:
  group: k8s.plugin.opnfv.org
  scope: Namespaced
  names: {kind: Network, listKind: NetworkList, plural: networks, singular: network}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [cniType, ipv4Subnets]
              x-kubernetes-preserve-unknown-fields: true
              properties:
                cniType:
                  type: string
                  description: ovn4nfv
                ipv4Subnets: &subnets
                  type: array
                  description: The first one counts.
                  items:
                    type: object
                    required: [name, subnet]
                    properties:
                      name: {type: string}
                      subnet: {type: string, description: The addresses as ADDRESS/PREFIX.}
                      gateway: {type: string, description: 'With or without a prefix length; default: the first address.'}
                      excludeIps: {type: string, description: 'Addresses that no pod gets: 172.16.33.2 172.16.33.5..172.16.33.10'}
                ipv6Subnets: *subnets
            status:
              type: object
              properties:
                state: {type: string, description: 'Created, CreateInternalError or DeleteInternalError; the object''s Events say why.'}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: providernetworks.k8s.plugin.opnfv.org
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "providernetworks.k8s.plugin.opnfv.org") }}
spec:
  group: k8s.plugin.opnfv.org
  scope: Namespaced
  names: {kind: ProviderNetwork, listKind: ProviderNetworkList, plural: providernetworks, singular: providernetwork}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties:
                cniType: {type: string}
                ipv4Subnets: &subnets
                  type: array
                  description: The first one counts.
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      subnet: {type: string}
                      gateway: {type: string}
                      excludeIps: {type: string, description: Addresses of machines outside of the cluster.}
                ipv6Subnets: *subnets
                providerNetType: {type: string, description: VLAN or DIRECT}
                vlan:
                  type: object
                  properties:
                    vlanId: {type: string}
                    providerInterfaceName: {type: string}
                    logicalInterfaceName: {type: string}
                    vlanNodeSelector: {type: string, description: 'all, any or specific'}
                    nodeLabelList: &labels {type: array, items: {type: string}}
                direct:
                  type: object
                  properties:
                    providerInterfaceName: {type: string}
                    directNodeSelector: {type: string, description: 'all, any or specific'}
                    nodeLabelList: *labels
            status:
              type: object
              properties:
                state: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: networkchainings.k8s.plugin.opnfv.org
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "networkchainings.k8s.plugin.opnfv.org") }}
spec:
  group: k8s.plugin.opnfv.org
  scope: Namespaced
  names: {kind: NetworkChaining, listKind: NetworkChainingList, plural: networkchainings, singular: networkchaining}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
            status:
              type: object
              properties:
                state: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: onapnetworks.kubernetes.onap.io
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "onapnetworks.kubernetes.onap.io") }}
spec:
  group: kubernetes.onap.io
  scope: Namespaced
  names: {kind: onapNetwork, listKind: onapNetworkList, plural: onapnetworks, singular: onapnetwork, shortNames: [onapnet]}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties:
                config: {type: string, description: 'JSON: {"name": "a", "subnet": "10.1.20.0/24", "gateway": "10.1.20.1/24"}'}
            status:
              type: object
              properties:
                state: {type: string}
{{- end }}
