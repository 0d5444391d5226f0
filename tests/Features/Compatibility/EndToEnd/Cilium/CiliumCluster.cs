using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Imitates a Cilium that replaces kube-proxy and uses its own IPAM: its Helm release, its objects, and what its agents set up on the nodes.</summary>
/// <remarks>Its CNI plugin gives each pod a device, but no connectivity. As Cilium's does, it needs the agent for ADD, but not for DEL.</remarks>
internal sealed class CiliumCluster(KubeletLab lab, Manual manual)
{
    /// <summary>A local folder in the place of Cilium's repository.</summary>
    public const string Chart = "cilium/cilium";

    private const string AgentMarker = "/run/cilium-agent-runs";

    private static readonly (string Kind, string Plural, string Scope)[] s_kinds =
        [("CiliumNode", "ciliumnodes", "Cluster"), ("CiliumNetworkPolicy", "ciliumnetworkpolicies", "Namespaced")];

    public void Install()
    {
        foreach (var (kind, plural, scope) in s_kinds)
        {
            lab.Cluster.Apply($$"""
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: {{plural}}.cilium.io}
                spec:
                  group: cilium.io
                  scope: {{scope}}
                  names: {kind: {{kind}}, plural: {{plural}} }
                  versions: [{name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true} } }]
                """);
        }
        lab.Cluster.Kubectl("wait", "crd", "--all", "--for=condition=Established");
        WriteChart();
        manual.Shell($"helm install cilium {Chart} -n kube-system --set k8sServiceHost=$API_HOST,k8sServicePort=$API_PORT --wait");
        foreach (var (i, node) in lab.Nodes.Index())
        {
            lab.Cluster.Apply($$"""
                {apiVersion: cilium.io/v2, kind: CiliumNode, metadata: {name: {{node.Name}} }, spec: {ipam: {podCIDRs: ["{{V4Of(i)}}", "{{V6Of(i)}}"]} } }
                """);
            lab.Kubelets[i].Shell("mount -t bpf bpf /sys/fs/bpf");
        }
        StartAgents();
    }

    public void StartAgents()
    {
        foreach (var (i, node) in lab.Nodes.Cast<LabNode>().Index())
        {
            var (cilium, kubelet) = (new LabCilium(node.Namespace), lab.Kubelets[i]);
            cilium.AddDevices();
            foreach (var cidrOf in (Func<int, string>[])[V4Of, V6Of])
            {
                cilium.AddRoutes(cidrOf(i), cidrOf(1 - i));
                cilium.AddChains(cidrOf(i), i == 0 ? "nft" : "legacy");
            }
            cilium.AddPins(kubelet.Runtime.SeenFromHere("/sys/fs/bpf"), node.UnderlayDevice, LabBpf.Continue);
            kubelet.Shell($"""
                cp /usr/lib/cni/loopback /opt/cni/bin/loopback.new; mv /opt/cni/bin/loopback.new /opt/cni/bin/loopback
                cat >/opt/cni/bin/cilium-cni <<'END'
                {PluginFor(i)}
                END
                chmod +x /opt/cni/bin/cilium-cni
                mkdir -p /run/cilium; echo 1 >/run/cilium/cilium.pid; touch {AgentMarker}
                """);
            LabCilium.AddFiles($"{kubelet.Host.Folder}/etc/cni/net.d", $"{kubelet.Host.Folder}/run");
        }
    }

    /// <summary>The agents are killed, so they leave their pid files. The operator has just tainted a node.</summary>
    public void StopAgents()
    {
        foreach (var kubelet in lab.Kubelets)
            kubelet.Shell($"rm {AgentMarker}");
        lab.Cluster.Kubectl("taint", "node", lab.Nodes[0].Name, "node.cilium.io/agent-not-ready=true:NoSchedule");
    }

    private static string V4Of(int node) => $"10.0.{node}.0/24";

    private static string V6Of(int node) => $"fd00:10::{node}00/120";

    private static string PluginFor(int node) => $$"""
        #!/bin/sh -e
        device=lxc$(echo "$CNI_CONTAINERID" | cut -c-12)
        case $CNI_COMMAND in
          ADD)
            [ -e {{AgentMarker}} ] || { echo '{"code": 100, "msg": "unable to connect to the agent"}'; exit 1; }
            ip link add "$device" type veth peer name "$CNI_IFNAME" netns "${CNI_NETNS##*/}"
            echo '{"cniVersion": "0.3.1", "interfaces": [{"name": "eth0", "sandbox": "pod"}],
              "ips": [{"version": "4", "interface": 0, "address": "10.0.{{node}}.'$((100 + $(ip -o link show "$device" | cut -d: -f1)))'/32"}]}' ;;
          DEL) ip link delete "$device" 2>/dev/null || true ;;
          *) echo '{"cniVersion": "0.3.1", "supportedVersions": ["0.3.1"]}' ;;
        esac
        """;

    private void WriteChart() => manual.Shell($$$"""
        mkdir -p {{{Chart}}}/templates
        echo '{apiVersion: v2, name: cilium, version: 1.17.5}' >{{{Chart}}}/Chart.yaml
        cat >{{{Chart}}}/templates/all.yaml <<'END'
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: cilium-config}
        data:
          ipam: cluster-pool
          enable-ipv4: "true"
          enable-ipv6: "true"
          cluster-pool-ipv4-cidr: 10.0.0.0/16
          cluster-pool-ipv4-mask-size: "24"
          cluster-pool-ipv6-cidr: fd00:10::/104
          cluster-pool-ipv6-mask-size: "120"
          routing-mode: tunnel
          kube-proxy-replacement: "true"
          cni-exclusive: "true"
          set-cilium-node-taints: "true"
        ---
        apiVersion: apps/v1
        kind: DaemonSet
        metadata: {name: cilium}
        spec:
          selector: {matchLabels: {k8s-app: cilium}}
          template:
            metadata: {labels: {k8s-app: cilium}}
            spec:
              hostNetwork: true
              terminationGracePeriodSeconds: 1
              tolerations: [{operator: Exists}]
              containers:
                - name: cilium-agent
                  image: {{{LabContainerd.IdleImage}}}
                  imagePullPolicy: Never
                  env:
                    - {name: KUBERNETES_SERVICE_HOST, value: "{{ .Values.k8sServiceHost }}"}
                    - {name: KUBERNETES_SERVICE_PORT, value: "{{ .Values.k8sServicePort }}"}
        END
        """);
}
