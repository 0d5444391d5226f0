using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Adds BGP sessions and routes to <c>fabric diff</c> and <c>fabric why ADDRESS</c>.</summary>
internal sealed class BgpHistory : IDiffSource, IAddressSource
{
    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var stream = StreamOf(node);
        foreach (var session in state.Bgp.Sessions.Values)
        {
            yield return new StateItem("BGP session", session.Name, $"{session}", [("state", session.State), ("learned routes", $"{session.LearnedCount}")],
                new CauseSelector(stream, session.Name));
        }
        foreach (var route in state.Bgp.Routes.Values)
        {
            var targets = state.Bgp.Exports.GetValueOrDefault(route.Export)?.Targets ?? [];
            yield return new StateItem("BGP route", $"{route.Prefix}", $"{route}",
                [("to", string.Join(", ", targets.Select(target => target.Session + InBrackets(target.FormatAttributes()))))],
                    new CauseSelector(stream, $"{route.Prefix}"));
        }
    }

    public bool? IsAbout(IEvent e, string subject) => e switch
    {
        BgpSessionChanged change => change.Session.Name == subject,
        BgpRoutesChanged change => change.Advertised.Select(route => route.Prefix).Concat(change.Withdrawn.Select(w => w.Prefix)).Any(p => $"{p}" == subject),
        _ => null,
    };

    public async Task<IEnumerable<AddressFinding>> ExplainAsync(NodeHistory history, IpAddress address, PastState past, CancellationToken cancellationToken)
    {
        if (past.State.Agent is not { Node: var node })
            return [];
        var (bgp, stream) = (past.State.Bgp, StreamOf(node));
        var route = bgp.Routes.Values.Where(r => r.Prefix.Contains(address)).MaxBy(r => r.Prefix.PrefixLength);
        var change = await FindLastEventAsync(e => (e as BgpRoutesChanged)?.Narrow(prefix => prefix.Contains(address))?.Summarize());
        if (route is null)
            return change is null ? [] : [new AddressFinding($"{node} no longer advertises {address} by BGP", new CauseChain([change], null))];
        var export = bgp.Exports.GetValueOrDefault(route.Export);
        var reason = $"the {route.Kind} of {route.Owner}"
            + (export is { Advertisements: [_, ..] names } ? $", selected by BGPAdvertisement {string.Join(", ", names)}" : "");
        if (export is not { Targets.IsEmpty: false })
            return [new AddressFinding($"{node} gives {route.Prefix} to the host's routing daemon: {reason}", ChainOf(change))];
        var findings = new List<AddressFinding>();
        foreach (var target in export.Targets)
        {
            var session = bgp.Sessions.GetValueOrDefault(target.Session);
            var state = await FindLastEventAsync(e => e is BgpSessionChanged changed && changed.Session.Name == target.Session ? changed.Summarize() : null);
            var summary = session is { IsEstablished: true } ? $"advertises {route.Prefix} to {session}"
                : $"would advertise {route.Prefix} to {session?.ToString() ?? target.Session}, but the session is {session?.State ?? "not configured"}";
            findings.Add(new AddressFinding($"{node} {summary}{InBrackets(target.FormatAttributes())}: {reason}", ChainOf(change, state)));
        }
        return findings;

        async Task<CauseLink?> FindLastEventAsync(Func<IEvent, string?> describe)
        {
            await foreach (var e in history.ReadBackwardAsync(stream, past.Moment.Ordering, cancellationToken))
            {
                if (describe(e.Event) is { } text)
                    return CauseLink.Of(e) with { Text = text };
            }
            return null;
        }
    }

    private static PersistenceId StreamOf(NodeName node) => ClusterObserver.Id(BgpEvent.Stream(node));

    private static string InBrackets(string text) => text.Length > 0 ? $" ({text})" : "";

    private static CauseChain ChainOf(params CauseLink?[] links) => new([.. links.OfType<CauseLink>().OrderByDescending(link => link.Ordering)],
        links[0] is null ? "the journal no longer has the event that advertised it" : null);
}
