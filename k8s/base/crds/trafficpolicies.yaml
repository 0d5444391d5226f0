# Rendered from charts/fabric/templates/crds/trafficpolicies.yaml by make manifests: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: trafficpolicies.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: TrafficPolicy
    listKind: TrafficPolicyList
    plural: trafficpolicies
    singular: trafficpolicy
    shortNames: [fpolicy]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Pods, type: string, jsonPath: .spec.podSelector.matchLabels}
        - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="fabric.cni.dev/Accepted")].status'}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="fabric.cni.dev/Accepted")].message'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A NetworkPolicy that can also deny, and can name the API server, nodes, service accounts, domain names and ICMP types.
          required: [spec]
          properties:
            spec:
              type: object
              description: The pods and their rules.
              required: [podSelector]
              properties:
                podSelector:
                  description: Selects the pods. An empty selector selects all.
                  type: object
                  x-kubernetes-map-type: atomic
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values:
                            type: array
                            maxItems: 256
                            items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                serviceAccounts:
                  description: Selects only pods that run with one of these service accounts.
                  type: array
                  minItems: 1
                  maxItems: 256
                  items: {type: string, maxLength: 253, pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'}
                isolate:
                  type: array
                  description: The directions in which traffic that no rule allows is dropped. The default is those that have rules. An empty list isolates none.
                  maxItems: 2
                  items: {type: string, enum: [Ingress, Egress]}
                ingress:
                  description: Rules for connections to the pods.
                  type: array
                  maxItems: 256
                  items:
                    type: object
                    properties:
                      action:
                        type: string
                        description: The default is Allow. Deny rules precede the allow rules of all TrafficPolicies and NetworkPolicies.
                        enum: [Allow, Deny]
                      from:
                        type: array
                        description: The peers, any of which may match. The default is everyone.
                        minItems: 1
                        maxItems: 1000
                        items:
                          type: object
                          x-kubernetes-validations:
                            - rule: >-
                                (has(self.podSelector) || has(self.namespaceSelector) || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock) ? 1 : 0)
                                + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer) ? 1 : 0) + (has(self.outside) ? 1 : 0)
                                == 1
                              message: a peer must either select pods, or have exactly one other field; use several peers
                          properties:
                            podSelector:
                              description: Selects pods.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            namespaceSelector:
                              description: Selects the pods' namespaces. The default is the policy's own.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            serviceAccounts:
                              description: Selects only pods that run with one of these service accounts.
                              type: array
                              minItems: 1
                              maxItems: 256
                              items: {type: string, maxLength: 253, pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'}
                            nodeSelector:
                              description: Selects nodes, and with them their hostNetwork pods.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            apiServer:
                              type: object
                              description: The addresses of the API server. It has no fields.
                            outside:
                              description: Addresses that are neither a pod's nor a node's. Without cidr, all of them in both IP families.
                              type: object
                              properties:
                                cidr: {type: string, maxLength: 49, format: cidr, description: An IPv4 or IPv6 block.}
                                except:
                                  type: array
                                  description: Smaller blocks within it that don't match.
                                  maxItems: 2000
                                  items: {type: string, maxLength: 49, format: cidr}
                              x-kubernetes-validations:
                                - {rule: "has(self.cidr) || !has(self.except)", message: except needs a cidr}
                            ipBlock:
                              description: Addresses, including those of pods and nodes.
                              required: [cidr]
                              type: object
                              properties:
                                cidr: {type: string, maxLength: 49, format: cidr, description: An IPv4 or IPv6 block.}
                                except:
                                  type: array
                                  description: Smaller blocks within it that don't match.
                                  maxItems: 2000
                                  items: {type: string, maxLength: 49, format: cidr}
                      ports:
                        type: array
                        description: The destination ports and ICMP types, any of which may match. The default is all traffic.
                        minItems: 1
                        maxItems: 256
                        items:
                          type: object
                          x-kubernetes-validations:
                            - rule: "has(self.protocol) && (self.protocol == 'ICMP' || self.protocol == 'ICMPv6') ? !has(self.port) : !has(self.type)"
                              message: ICMP and ICMPv6 take a type, and the other protocols a port
                            - rule: "!has(self.endPort) || has(self.port) && type(self.port) == int && self.port <= self.endPort"
                              message: endPort needs a numeric port that is not greater
                            - rule: "!has(self.port) || type(self.port) != int || self.port >= 1 && self.port <= 65535"
                              message: port must be from 1 to 65535
                          properties:
                            protocol: {type: string, enum: [TCP, UDP, SCTP, ICMP, ICMPv6], description: The default is TCP.}
                            port: {x-kubernetes-int-or-string: true, description: A number or the name of a container port. The default is all ports.}
                            endPort: {type: integer, minimum: 1, maximum: 65535, description: The last port of a range.}
                            type: {type: integer, minimum: 0, maximum: 255, description: The type of an ICMP request. The default is all types.}
                egress:
                  description: Rules for connections from the pods.
                  type: array
                  maxItems: 256
                  items:
                    type: object
                    x-kubernetes-validations:
                      - rule: "!has(self.action) || self.action != 'Deny' || !has(self.to) || self.to.all(peer, !has(peer.domain))"
                        message: only an Allow rule may have a domain
                    properties:
                      action:
                        type: string
                        description: The default is Allow. Deny rules precede the allow rules of all TrafficPolicies and NetworkPolicies.
                        enum: [Allow, Deny]
                      to:
                        type: array
                        description: The peers, any of which may match. The default is everyone.
                        minItems: 1
                        maxItems: 1000
                        items:
                          type: object
                          x-kubernetes-validations:
                            - rule: >-
                                (has(self.podSelector) || has(self.namespaceSelector) || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock) ? 1 : 0)
                                + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer) ? 1 : 0) + (has(self.outside) ? 1 : 0)
                                + (has(self.domain) ? 1 : 0) == 1
                              message: a peer must either select pods, or have exactly one other field; use several peers
                          properties:
                            podSelector:
                              description: Selects pods.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            namespaceSelector:
                              description: Selects the pods' namespaces. The default is the policy's own.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            serviceAccounts:
                              description: Selects only pods that run with one of these service accounts.
                              type: array
                              minItems: 1
                              maxItems: 256
                              items: {type: string, maxLength: 253, pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'}
                            nodeSelector:
                              description: Selects nodes, and with them their hostNetwork pods.
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                matchLabels:
                                  type: object
                                  additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                                matchExpressions:
                                  type: array
                                  maxItems: 64
                                  items:
                                    type: object
                                    required: [key, operator]
                                    properties:
                                      key: {type: string, maxLength: 317, pattern: '^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'}
                                      operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                      values:
                                        type: array
                                        maxItems: 256
                                        items: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'}
                            apiServer:
                              type: object
                              description: The addresses of the API server. It has no fields.
                            outside:
                              description: Addresses that are neither a pod's nor a node's. Without cidr, all of them in both IP families.
                              type: object
                              properties:
                                cidr: {type: string, maxLength: 49, format: cidr, description: An IPv4 or IPv6 block.}
                                except:
                                  type: array
                                  description: Smaller blocks within it that don't match.
                                  maxItems: 2000
                                  items: {type: string, maxLength: 49, format: cidr}
                              x-kubernetes-validations:
                                - {rule: "has(self.cidr) || !has(self.except)", message: except needs a cidr}
                            ipBlock:
                              description: Addresses, including those of pods and nodes.
                              required: [cidr]
                              type: object
                              properties:
                                cidr: {type: string, maxLength: 49, format: cidr, description: An IPv4 or IPv6 block.}
                                except:
                                  type: array
                                  description: Smaller blocks within it that don't match.
                                  maxItems: 2000
                                  items: {type: string, maxLength: 49, format: cidr}
                            domain:
                              type: string
                              description: A domain name, which may have wildcards.
                              minLength: 1
                              maxLength: 254
                      ports:
                        type: array
                        description: The destination ports and ICMP types, any of which may match. The default is all traffic.
                        minItems: 1
                        maxItems: 256
                        items:
                          type: object
                          x-kubernetes-validations:
                            - rule: "has(self.protocol) && (self.protocol == 'ICMP' || self.protocol == 'ICMPv6') ? !has(self.port) : !has(self.type)"
                              message: ICMP and ICMPv6 take a type, and the other protocols a port
                            - rule: "!has(self.endPort) || has(self.port) && type(self.port) == int && self.port <= self.endPort"
                              message: endPort needs a numeric port that is not greater
                            - rule: "!has(self.port) || type(self.port) != int || self.port >= 1 && self.port <= 65535"
                              message: port must be from 1 to 65535
                          properties:
                            protocol: {type: string, enum: [TCP, UDP, SCTP, ICMP, ICMPv6], description: The default is TCP.}
                            port: {x-kubernetes-int-or-string: true, description: A number or the name of a container port. The default is all ports.}
                            endPort: {type: integer, minimum: 1, maximum: 65535, description: The last port of a range.}
                            type: {type: integer, minimum: 0, maximum: 255, description: The type of an ICMP request. The default is all types.}
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                conditions:
                  type: array
                  description: The condition fabric.cni.dev/Accepted. If it is False, its message names the fields that are not enforced as written.
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      lastTransitionTime: {type: string, format: date-time}
