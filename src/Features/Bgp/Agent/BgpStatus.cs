using Fabric.Agent.Endpoints;

namespace Fabric.Bgp.Agent;

/// <summary>Reports the BGP state in <c>fabric status</c>, in the node's NodeNetwork and in the metrics.</summary>
internal sealed class BgpStatus(BgpReconciler reconciler, IBgpSpeaker speaker) : IStatusSource, IMetricSource
{
    private const string Condition = BgpFeature.Condition;

    public AgentStatus AddTo(AgentStatus status)
    {
        var bgp = status.State.Bgp;
        string[] down = [.. bgp.Sessions.Values.Where(s => s is { IsEstablished: false, State: not BgpSession.Unknown }).Select(s => $"the BGP session with {s} is down: {s.Reason}")];
        string[] faults = [.. reconciler.Faults, .. down];
        return status.WithConditions([speaker.Warning, .. faults]).WithObjectCondition(faults.Length == 0
            ? new NodeCondition(Condition, true, "Established", $"{bgp.Sessions.Count} sessions are established")
            : new NodeCondition(Condition, false, reconciler.SpeakerFault is not null ? "SpeakerDown" : down.Length > 0 ? "SessionDown" : "Invalid",
                string.Join("; ", faults.Take(5))));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var bgp = status.State.Bgp;
        metrics.Set("fabric_bgp_speaker_up", "1 if the agent can configure the BGP speaker.", reconciler.SpeakerFault is null);
        metrics.Set("fabric_bgp_session_up", "1 if the BGP session is established.", "peer",
            bgp.Sessions.Values.Select(s => (s.Name, s.IsEstablished ? 1d : 0)));
        metrics.Set("fabric_bgp_routes_learned", "Routes that this node has accepted from a BGP peer.", "peer",
            bgp.Sessions.Values.Select(s => (s.Name, (double)s.LearnedCount)));
        metrics.Set("fabric_bgp_routes_advertised", "Routes that this node advertises.", "kind",
            Enum.GetValues<BgpRouteKind>().Select(kind => ($"{kind}", (double)bgp.Routes.Values.Count(route => route.Kind == kind))));
        return Task.CompletedTask;
    }
}

/// <summary>The admin route of <c>fabric bgp</c>.</summary>
/// <param name="reconciler">Null if BGP is off.</param>
internal sealed class BgpAdminRoutes(NodeReader reader, BgpReconciler? reconciler = null) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes => [new(BgpFeature.Path, HandleAsync, "at")];

    private async Task HandleAsync(AdminRequest request)
    {
        var result = request["at"] is { } at
            ? await reader.ReadPastAsync(at, past => Task.FromResult(BgpResults.Of(past.Snapshot, [])), request.Aborted)
            : BgpResults.Of((await reader.ReadAsync(request.Aborted)).CurrentState, reconciler is null ? ["BGP is off: set the option bgp to frr or kernel"]
                : reconciler.UnadvertisedWarning is { } unselected ? reconciler.Faults.Add(unselected) : reconciler.Faults);
        await request.WriteAsync(result, BgpResultJson.Default.BgpResult);
    }
}
