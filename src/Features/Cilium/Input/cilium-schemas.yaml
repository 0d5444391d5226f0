# The kinds that are converted, with the fields of Cilium 1.14 to 1.21. ObjectSchemas explains the notation.
# Values are scalar, because any of them may be a variable. The converters check those that they need.
CiliumNetworkPolicy: {apiVersion: string, kind: string, metadata: ObjectMeta, spec: CiliumRule, specs: [CiliumRule], status: any}
CiliumClusterwideNetworkPolicy: CiliumNetworkPolicy
CiliumRule:
  description: scalar
  labels: [{key!: scalar, source: scalar, value: scalar}]
  log: {value: scalar}
  endpointSelector: LabelSelector
  nodeSelector: LabelSelector
  enableDefaultDeny: {ingress: boolean, egress: boolean}
  ingress:
    - <<: &from
        fromEndpoints: [LabelSelector]
        fromRequires: [LabelSelector]
        fromNodes: [LabelSelector]
        fromEntities: [string]
        fromCIDR: [string]
        fromCIDRSet: [CiliumCIDRSet]
        fromGroups: [any]
        icmps: [CiliumICMP]
      toPorts: [CiliumPortRule]
      authentication: {mode!: scalar}
  ingressDeny: [{<<: *from, toPorts: [{ports: [CiliumPort]}]}]
  egress:
    - <<: &to
        toEndpoints: [LabelSelector]
        toRequires: [LabelSelector]
        toNodes: [LabelSelector]
        toEntities: [string]
        toCIDR: [string]
        toCIDRSet: [CiliumCIDRSet]
        toServices: [{k8sService: {serviceName: scalar, namespace: scalar}, k8sServiceSelector: {selector!: LabelSelector, namespace: scalar}}]
        toGroups: [any]
        icmps: [CiliumICMP]
      toFQDNs: [CiliumName]
      toPorts: [CiliumPortRule]
      authentication: {mode!: scalar}
  egressDeny: [{<<: *to, toPorts: [{ports: [CiliumPort]}]}]
CiliumCIDRSet: {cidr: scalar, except: [string], cidrGroupRef: scalar, cidrGroupSelector: LabelSelector}
CiliumICMP: {fields: [{type!: scalar, family: scalar}]}
CiliumName: {matchName: scalar, matchPattern: scalar}
CiliumPort: {port: scalar, endPort: scalar, protocol: scalar}
CiliumPortRule:
  ports: [CiliumPort]
  rules: {dns: [CiliumName], http: [any], kafka: [any], l7: [any], l7proto: scalar}
  listener: any
  serverNames: [scalar]
  originatingTLS: any
  terminatingTLS: any

CiliumCIDRGroup: {<<: &object {apiVersion: string, kind: string, metadata: ObjectMeta, status: any}, spec!: {externalCIDRs!: [string]}}

CiliumLoadBalancerIPPool:
  <<: *object
  spec!: {blocks: [CiliumBlock], cidrs: [CiliumBlock], allowFirstLastIPs: scalar, serviceSelector: LabelSelector, disabled: scalar}
CiliumBlock: {cidr: scalar, start: scalar, stop: scalar}

CiliumL2AnnouncementPolicy:
  <<: *object
  spec: {serviceSelector: LabelSelector, nodeSelector: LabelSelector, interfaces: [scalar], loadBalancerIPs: scalar, externalIPs: scalar}

CiliumEgressGatewayPolicy:
  <<: *object
  spec:
    selectors!: [{namespaceSelector: LabelSelector, podSelector: LabelSelector, nodeSelector: LabelSelector}]
    destinationCIDRs!: [scalar]
    excludedCIDRs: [scalar]
    egressGateway: CiliumGateway
    egressGateways: [CiliumGateway]
CiliumGateway: {nodeSelector!: LabelSelector, egressIP: scalar, interface: scalar}

CiliumPodIPPool:
  <<: *object
  spec!: {ipv4: CiliumFamily, ipv6: CiliumFamily, podSelector: LabelSelector, namespaceSelector: LabelSelector, allowFirstIP: scalar, allowLastIP: scalar}
CiliumFamily: {cidrs!: [scalar], maskSize!: scalar, pool: [any]}

CiliumBGPClusterConfig:
  <<: *object
  spec!:
    nodeSelector: LabelSelector
    bgpInstances!:
      - name!: scalar
        localASN: scalar
        localPort: scalar
        peers: [{name!: scalar, peerAddress: scalar, peerASN: scalar, autoDiscovery: any, peerConfigRef: {name!: scalar, group: scalar, kind: scalar}}]

CiliumBGPPeerConfig:
  <<: *object
  spec!:
    transport: {peerPort: scalar, localPort: scalar, sourceInterface: scalar}
    timers: &timers {connectRetryTimeSeconds: scalar, holdTimeSeconds: scalar, keepAliveTimeSeconds: scalar}
    authSecretRef: scalar
    gracefulRestart: CiliumGracefulRestart
    ebgpMultihop: scalar
    families: [{afi!: scalar, safi!: scalar, advertisements: LabelSelector}]
CiliumGracefulRestart: {enabled!: scalar, restartTimeSeconds: scalar}

CiliumBGPAdvertisement:
  <<: *object
  spec!:
    advertisements!:
      - advertisementType!: scalar
        service: {addresses!: [scalar], aggregationLengthIPv4: scalar, aggregationLengthIPv6: scalar}
        interface: {name!: scalar}
        selector: LabelSelector
        attributes: {communities: CiliumCommunities, localPreference: scalar}
CiliumCommunities: {standard: [scalar], wellKnown: [scalar], large: [scalar]}

CiliumBGPNodeConfigOverride:
  <<: *object
  spec!:
    bgpInstances!: [{name!: scalar, routerID: scalar, localASN: scalar, localPort: scalar, peers: [{name!: scalar, localAddress: scalar, localPort: scalar}]}]

CiliumBGPPeeringPolicy:
  <<: *object
  spec:
    nodeSelector: LabelSelector
    virtualRouters!:
      - localASN!: scalar
        exportPodCIDR: scalar
        podIPPoolSelector: LabelSelector
        serviceSelector: LabelSelector
        serviceAdvertisements: [scalar]
        neighbors!:
          - <<: *timers
            peerAddress!: scalar
            peerASN!: scalar
            peerPort: scalar
            authSecretRef: scalar
            eBGPMultihopTTL: scalar
            gracefulRestart: CiliumGracefulRestart
            families: [{afi!: scalar, safi!: scalar}]
            advertisedPathAttributes: [{selectorType!: scalar, selector: LabelSelector, communities: CiliumCommunities, localPreference: scalar}]

HelmRelease:
  <<: *object
  spec!:
    {chart: any, chartRef: any, commonMetadata: any, dependsOn: any, driftDetection: any, healthCheckExprs: any, install: any, interval: any, kubeConfig: any,
     maxHistory: any, persistentClient: any, postRenderStrategy: any, postRenderers: any, releaseName: any, rollback: any, serviceAccountName: any,
     storageNamespace: any, suspend: any, targetNamespace: any, test: any, timeout: any, uninstall: any, upgrade: any, waitStrategy: any, values: any,
     valuesFrom: [{kind: scalar, name!: scalar, valuesKey: scalar, targetPath: scalar, optional: scalar, literal: scalar}]}
