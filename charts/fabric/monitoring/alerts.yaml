# Prometheus alerting rules. Each runbook_url names the page of the manual that has the remedy.
groups:
  - name: fabric
    rules:
      - alert: FabricAgentDown
        expr: up{job=~".*fabric-node"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} does not answer. Its pods keep their network, but no new pods start there."
          runbook_url: docs/operate/troubleshooting.md#the-agent-does-not-start
      - alert: FabricNodeNotReady
        expr: fabric_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't attach pods."
          runbook_url: docs/operate/troubleshooting.md#a-node-is-not-ready
      - alert: FabricConnectionsFailing
        expr: sum by (cause, explanation, source_namespace, source_workload) (fabric_workloads_failing) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connections that used to work fail ({{ $labels.cause }}). kubectl get events -A --field-selector reason=ConnectionsFailing says why."
          runbook_url: docs/guides/connection-events.md
      - alert: FabricOpenVSwitchDown
        expr: fabric_switch_connected == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Open vSwitch on {{ $labels.instance }} does not answer. New connections fail there."
          runbook_url: docs/operate/troubleshooting.md#a-node-is-not-ready
      - alert: FabricJournalUnwritable
        expr: fabric_journal_writable == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The journal on {{ $labels.instance }} can't be written. No new pods start there, and no history is recorded."
          runbook_url: docs/operate/troubleshooting.md#the-disk-is-full-or-the-journal-is-damaged
      - alert: FabricNodeLagging
        expr: fabric_lag_seconds > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} applies changes {{ $value | humanizeDuration }} late. Its pods may have outdated policies or Services."
          runbook_url: docs/operate/troubleshooting.md#a-node-lags
      - alert: FabricNodeUnreachable
        expr: max without (instance, pod) (fabric_members{state="unreachable"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are unreachable."
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-unreachable
      - alert: FabricTunnelDown
        expr: fabric_peer_path_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The tunnel from {{ $labels.instance }} to {{ $labels.peer }} is down."
          runbook_url: docs/operate/monitoring.md#tunnel-health-with-bfd
      - alert: FabricDirectPathDown
        expr: fabric_peer_paths{path="fallback"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} tunnels to {{ $value }} pod CIDRs, because direct packets don't get there."
          runbook_url: docs/guides/routing.md#troubleshooting
      - alert: FabricBgpSessionDown
        expr: fabric_bgp_session_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The BGP session of {{ $labels.instance }} with {{ $labels.peer }} is down."
          runbook_url: docs/guides/bgp.md#troubleshooting
      - alert: FabricBgpSpeakerDown
        expr: fabric_bgp_speaker_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The agent on {{ $labels.instance }} can't configure its BGP speaker."
          runbook_url: docs/guides/bgp.md#troubleshooting
      - alert: FabricFlowDrift
        expr: increase(fabric_drift_found_total[1h]) > 0
        labels: {severity: info}
        annotations:
          summary: "Another program has changed the flows on {{ $labels.instance }}."
          runbook_url: docs/operate/troubleshooting.md#the-log-reports-repairs-or-drift
      - alert: FabricHistoryLags
        expr: fabric_history_lag_seconds > 90
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history server lacks the newest history of {{ $labels.instance }}. fabric status there says why."
          runbook_url: docs/guides/history-server.md#troubleshooting
      - alert: FabricFlowExportLoss
        expr: increase(fabric_flow_export_records_total{result!="sent"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Flow records of {{ $labels.instance }} have not reached {{ $labels.destination }}."
          runbook_url: docs/guides/flow-records.md#export
      - alert: FabricPodAddressesLow
        expr: |-
          sum without (state) (fabric_pool_addresses{state="used",pool!~"ippool/.*"}) / sum without (state) (fabric_pool_addresses) > 0.9
          unless fabric_pool_can_grow == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the addresses of {{ $labels.pool }}."
          runbook_url: docs/operate/troubleshooting.md#a-node-is-not-ready
      - alert: FabricIPPoolLow
        expr: |-
          max without (instance, pod) (
            sum without (state) (fabric_ip_pool_allocations{state="used"}) / sum without (state) (fabric_ip_pool_allocations)
          ) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.family }} range of PodIPPool {{ $labels.pool }} is in use. Append a subnet."
          runbook_url: docs/guides/ip-pools.md#troubleshooting
      - alert: FabricPodCidrsLow
        expr: |-
          max without (instance, pod) (
            sum without (cluster_cidr, state) (label_replace(fabric_pod_cidr_blocks{state="assigned"}, "ipv6", "true", "cluster_cidr", ".*:.*"))
            / sum without (cluster_cidr, state) (label_replace(fabric_pod_cidr_blocks{state="total"}, "ipv6", "true", "cluster_cidr", ".*:.*"))
          ) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the pod CIDRs are assigned. New nodes will soon get none."
          runbook_url: docs/operate/nodes.md#add-pod-addresses
      - alert: FabricVirtualIpUnannounced
        expr: max without (instance, pod) (fabric_addresses_unanswered) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node announces {{ $value }} LoadBalancer or egress IPs."
          runbook_url: docs/guides/load-balancer.md#troubleshooting
      - alert: FabricConntrackNearlyFull
        expr: fabric_conntrack_entries / (fabric_conntrack_entries_limit > 0) > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Conntrack zone {{ $labels.zone }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full."
          runbook_url: docs/reference/datapaths.md#the-conntrack-table
      - alert: FabricPodsClosed
        expr: fabric_policy_pods{state="closed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pods on {{ $labels.instance }} are cut off, because their policies are not known."
          runbook_url: docs/operate/troubleshooting.md#the-api-server-or-the-cluster-store-is-down
      - alert: FabricClusterStoreRebuilt
        expr: max by (job) (fabric_cluster_streams_rebuilt + fabric_cluster_store_rebuilding) > 0
        labels: {severity: warning}
        annotations:
          summary: "The cluster store has lost data, and the nodes rebuild it or have done so. fabric status names any conflict."
          runbook_url: docs/operate/recovery.md#after-a-restore
      - alert: FabricStreamStalled
        expr: fabric_cluster_streams_stalled > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} is too old to read the cluster store."
          runbook_url: docs/install/upgrade.md#finalize
  - name: fabric-encryption
    rules:
      - alert: FabricEncryptionIncomplete
        expr: fabric_encryption_healthy == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Encryption on {{ $labels.instance }} is not as configured. fabric status there names the cause."
          runbook_url: docs/guides/encryption.md#troubleshooting
      - alert: FabricWireGuardHandshakesFail
        expr: fabric_encryption_peers_without_handshake > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no WireGuard handshake with {{ $value }} nodes."
          runbook_url: docs/guides/encryption.md#troubleshooting
      - alert: FabricWireGuardBlockedByFirewall
        expr: fabric_encryption_blocked_by_firewall == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The firewall of {{ $labels.instance }} drops pod traffic on a WireGuard device. fabric status there names the remedy."
          runbook_url: docs/guides/encryption.md#troubleshooting
      - alert: FabricPlaintextRefused
        expr: increase(fabric_encryption_refused_packets_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Strict mode on {{ $labels.instance }} has dropped plaintext that it {{ $labels.direction }}."
          runbook_url: docs/guides/encryption.md#troubleshooting
      - alert: FabricEncryptionInterrupted
        expr: increase(fabric_encryption_interruptions_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The routes or rules of encryption were missing on {{ $labels.instance }}. The agent has restored them."
          runbook_url: docs/guides/encryption.md#troubleshooting
  - name: fabric-history
    rules:
      - alert: FabricHistoryRetentionFails
        expr: fabric_history_server_maintenance_failing{task="retention"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history server can't delete old history, and refuses uploads once the archive has reached its size. Its log says why."
          runbook_url: docs/guides/history-server.md#troubleshooting
      - alert: FabricHistoryMaintenanceFails
        expr: fabric_history_server_maintenance_failing{task!="retention"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The history server's task {{ $labels.task }} keeps failing. Its log says why."
          runbook_url: docs/guides/history-server.md#troubleshooting
