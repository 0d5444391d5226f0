using System.Diagnostics;
using Fabric.Archive;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A history server with the chart's permissions, behind kube-apiserver. Its users have client certificates.</summary>
public sealed class TeamLab : ArchiveLab
{
    internal LabKubernetes Cluster => Server.Real!;

    /// <inheritdoc cref="LabHistoryAccess.AddUser"/>
    internal string AddUser(string name, string? ns) => LabHistoryAccess.AddUser(Cluster, name, ns);

    /// <summary>A call of <c>kubectl fabric</c>.</summary>
    internal ProcessStartInfo Plugin(string kubeconfig, string arguments) => new(Path.Combine(LabCheckout.Out, "kubectl-fabric"), arguments)
    {
        RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = Cluster.Folder,
        Environment = { ["KUBECONFIG"] = kubeconfig, ["KUBECACHEDIR"] = Cluster.Folder, ["PATH"] = $"{LabKubernetes.Assets}:/usr/bin:/bin" },
    };

    internal Task UntilRegisteredAsync() => UntilAsync(
        async () => await ApiServiceObject.FindAsync(Api, default) is { Available.Status: "True" }, "the API server reaches the history server");

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options["history-query-address"] = $":{HistoryApi.AgentPort}";
    }

    protected override async Task PrepareAsync()
    {
        Underlay.ConnectOutside("10.90.0.211");
        ServerOptions["kubernetes"] = LabHistoryAccess.Install(Cluster, ServiceLab.Outside, isLocal: false);
        (ServerOptions["agent"], ServerOptions["questions-per-minute"]) = ($"{Second.Lab.AddressV6}", "1000");
        await base.PrepareAsync();
        await UntilRegisteredAsync();
    }
}
