{{/* The version that TrafficPolicy and ClusterTrafficPolicy share. The argument says whether the kind is cluster-scoped. */}}
{{- define "fabric.trafficPolicy.version" -}}
- name: v1alpha1
  served: true
  storage: true
  subresources:
    status: {}
  additionalPrinterColumns:
    {{- if . }}
    - {name: Namespaces, type: string, jsonPath: .spec.namespaceSelector.matchLabels}
    {{- end }}
    - {name: Pods, type: string, jsonPath: .spec.podSelector.matchLabels}
    - {name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="fabric.cni.dev/Accepted")].status'}
    - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="fabric.cni.dev/Accepted")].message'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
  schema:
    openAPIV3Schema:
      type: object
      {{- if . }}
      description: A TrafficPolicy for the pods of several namespaces.
      {{- else }}
      description: A NetworkPolicy that can also deny, and can name the API server, nodes, service accounts, domain names and ICMP types.
      {{- end }}
      required: [spec]
      properties:
        spec:
          type: object
          description: The pods and their rules.
          required: [podSelector]
          properties:
            {{- if . }}
            namespaceSelector:
              description: Selects the pods' namespaces. The default is all.
              {{- include "fabric.trafficPolicy.selector" . | nindent 14 }}
            {{- end }}
            podSelector:
              description: Selects the pods. An empty selector selects all.
              {{- include "fabric.trafficPolicy.selector" . | nindent 14 }}
            serviceAccounts:
              description: Selects only pods that run with one of these service accounts.
              {{- include "fabric.trafficPolicy.serviceAccounts" . | nindent 14 }}
            isolate:
              type: array
              description: The directions in which traffic that no rule allows is dropped. The default is those that have rules. An empty list isolates none.
              maxItems: 2
              items: {type: string, enum: [Ingress, Egress]}
            ingress:
              description: Rules for connections to the pods.
              {{- include "fabric.trafficPolicy.rules" (dict "peers" "from" "isCluster" .) | nindent 14 }}
            egress:
              description: Rules for connections from the pods.
              {{- include "fabric.trafficPolicy.rules" (dict "peers" "to" "isCluster" .) | nindent 14 }}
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
{{- end }}

{{- define "fabric.trafficPolicy.rules" -}}
type: array
maxItems: 256
items:
  type: object
  {{- if eq .peers "to" }}
  x-kubernetes-validations:
    - rule: "!has(self.action) || self.action != 'Deny' || !has(self.to) || self.to.all(peer, !has(peer.domain))"
      message: only an Allow rule may have a domain
  {{- end }}
  properties:
    action:
      type: string
      description: The default is Allow. Deny rules precede the allow rules of all TrafficPolicies and NetworkPolicies.
      enum: [Allow, Deny]
    {{ .peers }}:
      type: array
      description: The peers, any of which may match. The default is everyone.
      minItems: 1
      maxItems: 1000
      items:
        {{- include "fabric.trafficPolicy.peer" . | nindent 8 }}
    ports:
      type: array
      description: The destination ports and ICMP types, any of which may match. The default is all traffic.
      minItems: 1
      maxItems: 256
      items:
        {{- include "fabric.trafficPolicy.port" . | nindent 8 }}
{{- end }}

{{- define "fabric.trafficPolicy.peer" -}}
type: object
x-kubernetes-validations:
  - rule: >-
      (has(self.podSelector) || has(self.namespaceSelector) || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock) ? 1 : 0)
      + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer) ? 1 : 0) + (has(self.outside) ? 1 : 0)
      {{ if eq .peers "to" }}+ (has(self.domain) ? 1 : 0) {{ end }}== 1
    message: a peer must either select pods, or have exactly one other field; use several peers
properties:
  podSelector:
    description: Selects pods.
    {{- include "fabric.trafficPolicy.selector" . | nindent 4 }}
  namespaceSelector:
    description: Selects the pods' namespaces. The default is {{ if .isCluster }}all{{ else }}the policy's own{{ end }}.
    {{- include "fabric.trafficPolicy.selector" . | nindent 4 }}
  serviceAccounts:
    description: Selects only pods that run with one of these service accounts.
    {{- include "fabric.trafficPolicy.serviceAccounts" . | nindent 4 }}
  nodeSelector:
    description: Selects nodes, and with them their hostNetwork pods.
    {{- include "fabric.trafficPolicy.selector" . | nindent 4 }}
  apiServer:
    type: object
    description: The addresses of the API server. It has no fields.
  outside:
    description: Addresses that are neither a pod's nor a node's. Without cidr, all of them in both IP families.
    {{- include "fabric.trafficPolicy.block" . | nindent 4 }}
    x-kubernetes-validations:
      - {rule: "has(self.cidr) || !has(self.except)", message: except needs a cidr}
  ipBlock:
    description: Addresses, including those of pods and nodes.
    required: [cidr]
    {{- include "fabric.trafficPolicy.block" . | nindent 4 }}
  {{- if eq .peers "to" }}
  domain:
    type: string
    description: A domain name, which may have wildcards.
    minLength: 1
    maxLength: 254
  {{- end }}
{{- end }}

{{- define "fabric.trafficPolicy.port" -}}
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
{{- end }}

{{- define "fabric.trafficPolicy.block" -}}
type: object
properties:
  cidr: {type: string, maxLength: 49, format: cidr, description: An IPv4 or IPv6 block.}
  except:
    type: array
    description: Smaller blocks within it that don't match.
    maxItems: 2000
    items: {type: string, maxLength: 49, format: cidr}
{{- end }}

{{- define "fabric.trafficPolicy.serviceAccounts" -}}
type: array
minItems: 1
maxItems: 256
items: {type: string, maxLength: 253, pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$'}
{{- end }}

{{- define "fabric.trafficPolicy.selector" -}}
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
{{- end }}
