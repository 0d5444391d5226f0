using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>Direct routing in <c>fabric mesh</c> and <c>fabric check</c>.</summary>
internal sealed class RoutingCommands : IMeshView, IConditionCheck
{
    public string ConditionType => RoutingFeature.Condition;

    // Only a warning, because the pods still reach each other through the tunnel.
    public CheckResult Evaluate(string node, bool isTrue, string message) => isTrue
        ? CheckResult.Pass("direct-routing", "all eligible paths use direct routing")
        : CheckResult.Warn("direct-routing", message, $"kubectl fabric --node {node} mesh");

    public TableColumn<PeerEntry>? ColumnOf(MeshResult mesh) => mesh.Peers.All(peer => peer.Paths is null) ? null
        : new("PATH", peer => peer.Paths is [_, ..] paths ? Humanize.List(paths.Select(path => EnumNames.Of(path.Kind)).Distinct()) : "tunnel");

    public void WriteDetails(MeshResult mesh, TextOutput output)
    {
        foreach (var path in mesh.Peers.SelectMany(peer => peer.Paths ?? []).Where(path => path.Kind == PathKind.Fallback))
            output.Write($"{path}\n");
    }
}
