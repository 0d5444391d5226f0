using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds the entities that caused flows, for all cookies at once.</summary>
internal static class FlowCauses
{
    /// <returns>Keyed by the owner id in the cookie; causes that the journal has dropped are missing.</returns>
    /// <remarks>Nearly all owners are in the state. Recently removed ones are looked up in the journal, within its retention.</remarks>
    /// <exception cref="JournalException">The journal can't be read.</exception>
    public static async Task<IReadOnlyDictionary<ulong, PersistenceId>> FindAsync(
        INodeJournal journal, NodeState state, IEnumerable<ulong> cookies, CancellationToken cancellationToken)
    {
        var owners = Entities(state).ToDictionary(e => (ulong)CookieCause.Of(e).Id);
        var unknown = cookies.Select(IdOf).Where(id => id != 0 && !owners.ContainsKey(id)).Select(id => (long)id).ToHashSet();
        if (unknown.Count == 0)
            return owners;
        foreach (var (id, text) in await journal.ReadTextsAsync(unknown, cancellationToken))
        {
            if (text.StartsWith(CookieCause.Prefix, StringComparison.Ordinal)
                && PersistenceId.TryParse(text.AsSpan(CookieCause.Prefix.Length), null, out var owner))
                owners[(ulong)id] = owner;
        }
        return owners;
    }

    /// <returns>0 if the cookie is not Fabric's, or has no cause.</returns>
    public static ulong IdOf(ulong cookie) => Cookie.TryRead(cookie, out var parsed) ? parsed.OwnerId : 0;

    private static IEnumerable<PersistenceId> Entities(NodeState state) =>
    [
        .. state.Ports.Keys.Select(Port.Id),
        .. state.Tunnels.Keys.Select(peer => Tunnel.Id(peer)),
        .. state.NetworkTunnels.Keys,
        .. state.Networks.Keys.Select(n => new PersistenceId(FlowOwners.NetworkKind, n.Value)),
        .. state.Agent is { } agent ? InstalledFeatures.Of<IFlowOwner>().SelectMany(f => f.OwnersIn(state, agent.Node)) : [],
        .. state.Bridge.Configured is { } bridge ? new[] { Bridge.Id(bridge.Bridge) } : [],
    ];
}
