using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Two nodes on which a test can run the real kube-proxy.</summary>
public class KubeProxyLab() : OutsideServerLab("vxlan", "10.96.0.0/12,fd00:10:96::/112")
{
    internal static string Program => Path.Combine(LabKubernetes.Assets, "kube-proxy");

    protected override string? Missing => base.Missing ?? LabKubernetes.MissingWith("kube-proxy");

    internal AgentProcess StartProxy(EndToEndNode node, string mode)
    {
        node.Namespace.Ip("route", "replace", "default", "via", ServiceLab.Outside);
        node.Namespace.Ip("route", "replace", "default", "via", ServiceLab.OutsideV6);
        return StartProxy(Server, node, mode);
    }

    internal static AgentProcess StartProxy(LabApi server, EndToEndNode node, string mode) =>
        AgentProcess.Start(node.Namespace, Path.Combine(node.Ovs.Folder, "kube-proxy.log"), new Dictionary<string, string>
        {
            ["kubeconfig"] = server.KubeconfigFor($"proxy-{node.Lab.Name}"),
            ["hostname-override"] = node.Lab.Name,
            ["proxy-mode"] = mode,
            ["cluster-cidr"] = node.Options["cluster-cidr"],
            // The limit is the whole machine's.
            ["conntrack-max-per-core"] = "0",
        }, Program);
}
