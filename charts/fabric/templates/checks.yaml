{{- $options := include "fabric.options" . | fromYaml }}
{{- if ne .Release.Namespace "fabric-system" }}
  {{- fail (printf "the namespace is %s, but Fabric runs in fabric-system: add --namespace fabric-system --create-namespace" .Release.Namespace) }}
{{- end }}
{{- if and (eq (get $options "services") "all") (not .Values.apiServer.host) }}
  {{- fail "options.services is all, so a new node can't reach the API server's ClusterIP: set apiServer.host and apiServer.port as kubectl cluster-info shows them" }}
{{- end }}
{{- if eq (get $options "health-address") "off" }}
  {{- fail "options.health-address is off, but the kubelet's probes need it: leave it out, or choose another port" }}
{{- end }}
{{- if and .Values.ovs.userspaceUnderlay (not (and .Values.ovs.enabled (eq (get $options "datapath-type") "netdev"))) }}
  {{- fail "ovs.userspaceUnderlay needs ovs.enabled=true and options.datapath-type=netdev" }}
{{- end }}
{{- if and .Values.ovs.userspaceUnderlay (eq (get $options "overlay") "gre") }}
  {{- fail "ovs.userspaceUnderlay passes only UDP tunnels: set options.overlay to vxlan or geneve" }}
{{- end }}
{{- if and .Values.monitoring.podMonitor.enabled (has (get $options "metrics-address") (list "" "off")) }}
  {{- fail "monitoring.podMonitor.enabled is true, but the agents serve no metrics: set options.metrics-address" }}
{{- end }}
