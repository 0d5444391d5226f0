using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Opens the cases of one diagnosis. For those that are ongoing, it reads the present state of the pods and the nodes.</summary>
internal sealed class CaseReader(Facts facts)
{
    private const int MaxLiveCases = 24, MaxHops = 4;
    private const Symptom AboutPath = Symptom.Lost | Symptom.LargeLost | Symptom.NoReply | Symptom.Untranslated;

    private int _liveCases;

    private EvidenceSource Source => facts.Source;

    /// <summary>The server's network, as its case will ask for it.</summary>
    public static Task<NetworkView?> ViewServerAsync(EvidenceSource source, ClientRoute route, Leg leg, bool traces) =>
        source.ViewAsync(leg.Target, leg.Address, leg.Packet.Source.Address ?? route.Source, (route.Protocol, leg.Port), traces);

    public async Task<Case> ReadAsync(RoutePlan plan, ClientRoute route, Finding failure)
    {
        var c = new Case(facts, plan, route, failure);
        var isLive = c.IsOngoing && Source.IsPresent && !c.Is(Symptom.NoTarget | Symptom.LookupError) && Interlocked.Increment(ref _liveCases) <= MaxLiveCases;
        var ofClient = isLive && route.Client.Pod is not null && c.Dialled is { } dialled ? Source.ViewAsync(route.Client, route.Source, dialled) : null;
        // A node has no record of the attempts that another node's clients make to its own address, so it has not traced them yet.
        var isUntraced = c.Leg is { Target.Pod: null } && c.Leg.Target.Node != route.Client.Node && c.Is(Symptom.Lost | Symptom.Refused);
        var ofServer = isLive && c.Leg is { } leg && !c.Is(Symptom.NoFailure | Symptom.Unsent | Symptom.NoSourcePort)
            ? ViewServerAsync(Source, route, leg, traces: isUntraced || route.Probe is not null) : null;
        var hops = await Task.WhenAll(HopsOf(c).Distinct().Take(MaxHops).Select(hop => ReadHopAsync(c, hop.Node, hop.Destination, isLive && c.Is(AboutPath))));
        var server = ofServer is null ? null : await ofServer;
        var seen = failure is { Symptom: Symptom.Refused, Listeners: null } && server?.Listeners is { } listeners
            ? Refusals.WithListeners(failure, route, Source.EndTime, listeners) : failure;
        return new Case(facts, plan, route, seen) { ClientView = ofClient is null ? null : await ofClient, ServerView = server, Hops = [.. hops] };
    }

    private IEnumerable<(NodeName Node, IpAddress Destination)> HopsOf(Case c)
    {
        if (c.Leg is not { } leg)
            yield break;
        var nodes = leg.Paths.LastOrDefault(path => path.Period.From <= c.Span.To).Nodes ?? [];
        foreach (var (one, other) in nodes.Zip(nodes.Skip(1)).SelectMany(hop => new[] { hop, (hop.Second, hop.First) }))
        {
            // The first address is the tunnel's. Packets to the node's own address don't take the tunnel.
            if (leg.Target.Pod is null && other == leg.Target.Node && facts.NodeWith(leg.Address) == other)
                yield return (one, leg.Address);
            else if (Source.Nodes.FirstOrDefault(node => node.Name == other) is { Addresses: [var address, ..] })
                yield return (one, address);
        }
        if (leg.Target is { Pod: null, Node: null } && (leg.Exits.LastOrDefault()?.Outcome.Node.Name ?? c.Route.Client.Node) is { } exit)
            yield return (exit, leg.Address);
        if (c.Route.Client.Node is null && (c.Route.EntryNode ?? leg.Target.Node) is { } entry)
            yield return (entry, c.Route.Source);
    }

    private async Task<HostHop> ReadHopAsync(Case c, NodeName node, IpAddress destination, bool isLive)
    {
        var view = isLive ? await Source.ViewAsync(Facts.HostOf(node), destination, destination) : null;
        // A route is recorded shortly after an attempt has failed, and again every few minutes.
        var recorded = facts.Of(node).Routes.Where(scan => scan.Target == destination && c.Span.From - scan.At < Attempt.MaxGap).ToList();
        return new HostHop(node, destination, view?.Route ?? recorded.FindLast(scan => scan.At - c.Span.To < Facts.CurrentTime));
    }
}
