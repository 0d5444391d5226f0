using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>Journals the speaker's advertised routes and session states. Lives on the event loop.</summary>
internal sealed class BgpJournal(IEntityHost host, NodeProjection projection, NodeOptions options, ILogger<BgpJournal> log)
{
    private const int MaxRoutesPerEvent = 500;

    /// <summary>A session's start is computed from its uptime, which FRR gives in whole seconds. A larger difference means that it has restarted.</summary>
    private static readonly TimeSpan StartTolerance = TimeSpan.FromSeconds(3);

    private readonly SliceWriter<BgpState, BgpEvent> _writer =
        new(host, projection, BgpEvent.Stream(options.NodeName), (e, source, number) => e with { Source = source, SequenceNr = number });

    public BgpState State => _writer.State;

    /// <param name="reason">The reason for withdrawing routes that are not in the plan; null uses the plan's reasons.</param>
    /// <returns>Null on success; otherwise why the write is incomplete.</returns>
    public Task<string?> RecordRoutesAsync(BgpPlan plan, string? reason = null) => _writer.WriteAsync(state => LogEach(RouteChanges(state, plan, reason)));

    /// <inheritdoc cref="RecordRoutesAsync" path="/returns"/>
    public Task<string?> RecordSessionsAsync(ImmutableArray<BgpSession> sessions) => _writer.WriteAsync(state => LogEach(
    [
        .. state.Sessions.Values.ExceptBy(sessions.Select(session => session.Name), session => session.Name)
            .Select(removed => new BgpSessionChanged(removed, true)),
        .. sessions.Select(session => ChangeOf(state.Sessions.GetValueOrDefault(session.Name), session)).OfType<BgpSessionChanged>(),
    ]));

    private static BgpSessionChanged? ChangeOf(BgpSession? recorded, BgpSession current)
    {
        if (recorded?.State == current.State && (!current.IsEstablished || (recorded.Since - current.Since).Duration() < StartTolerance))
            current = current with { Since = recorded.Since };
        return recorded is not null && recorded.Learned.SequenceEqual(current.Learned) && recorded == current with { Learned = recorded.Learned }
            ? null : new BgpSessionChanged(current, false);
    }

    private static IEnumerable<BgpEvent> RouteChanges(BgpState state, BgpPlan plan, string? reason)
    {
        var withdrawn = state.Routes.Values.Where(route => !plan.Routes.ContainsKey(route.Prefix)).Select(route => new BgpWithdrawal(route.Prefix,
            reason ?? plan.WithheldRoutes.GetValueOrDefault(route.Prefix)
                ?? $"{route.Owner} no longer has this address on this node, or no BGPAdvertisement and BGPPeer select it"));
        foreach (var batch in withdrawn.Chunk(MaxRoutesPerEvent))
            yield return new BgpRoutesChanged([], [], [.. batch]);
        // Put all exports (a route's peers and attributes) in the first event: an event with exports drops earlier ones that no route uses yet.
        var exports = plan.Exports.Any(export => !state.Exports.ContainsKey(export.Tag)) ? plan.Exports : [];
        foreach (var batch in plan.Routes.Values.Where(route => route != state.Routes.GetValueOrDefault(route.Prefix)).Chunk(MaxRoutesPerEvent))
        {
            yield return new BgpRoutesChanged(exports, [.. batch], []);
            exports = [];
        }
    }

    private IEnumerable<BgpEvent> LogEach(IEnumerable<BgpEvent> events)
    {
        foreach (var e in events)
        {
            yield return e;
            if (e is BgpSessionChanged { Session.Name: var peer })
                log.LogInformation("BGP peer {Peer} changed: {Change}", peer, e.Summarize());
            else
                log.LogInformation("the advertised routes changed: {Change}", e.Summarize());
        }
    }
}
