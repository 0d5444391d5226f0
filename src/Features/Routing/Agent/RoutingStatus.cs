using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>Direct routing in <c>fabric status</c>, in the node's NodeNetwork and in the metrics.</summary>
internal sealed class RoutingStatus(NodeOptions options, RoutingController controller) : IStatusSource, IMetricSource
{
    private const string Condition = RoutingFeature.Condition;

    public AgentStatus AddTo(AgentStatus status)
    {
        if (options.RoutingMode == RoutingMode.Tunnel)
        {
            return status.State.Bridge.Configured?.DirectMtuBytes is null ? status
                : status.WithConditions(controller.Fault ?? "this node is switching back to tunnels: it accepts direct packets until all agents have been up for a while");
        }
        var paths = status.State.Routing.Paths.Values.ToLookup(path => path.Kind);
        var fault = controller.Fault ?? Explain([.. paths[PathKind.Fallback]]);
        return status.WithConditions(fault).WithObjectCondition(fault is null
            ? new NodeCondition(Condition, true, "Direct", $"{paths[PathKind.Direct].Count()} pod CIDRs of peers are routed directly")
            : new NodeCondition(Condition, false, controller.Fault is null ? "ProbesFail" : "NotSetUp", fault));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var state = status.State;
        var paths = state.Tunnels.Values.SelectMany(t => t.PodCidrs.Select(cidr => state.Routing.PathTo(t.Peer, cidr)?.Kind ?? PathKind.Tunnel)).ToList();
        metrics.Set("fabric_peer_paths", "Pod CIDRs of peers by their path: direct, tunnel, or fallback to the tunnel after failed probes.", "path",
            Enum.GetValues<PathKind>().Select(kind => (EnumNames.Of(kind), (double)paths.Count(path => path == kind))));
        return Task.CompletedTask;
    }

    private string? Explain(PeerRoute[] failed) => failed is not [var first, .. var others] ? null
        : $"{first}{(others.Length > 0 ? $"; {others.Length} more pod CIDRs are tunneled (see fabric mesh)" : "")}. "
            + "Check that the peer is up and has the same routing-mode, and "
            + $"that the underlay {(options.RoutingMode == RoutingMode.Native ? "routes the pod CIDRs and " : "")}lets packets with pod addresses pass";
}
