using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The ids of the journal's interned strings that a state still needs: its flows' texts, and the entity ids that their cookies refer to.</summary>
public static class ReferencedTextIds
{
    public static HashSet<long> Of(NodeState state)
    {
        var texts = state.Flows.Programmed.ToHashSet();
        foreach (var entities in (IEnumerable<PersistenceId>[])
            [
                state.Ports.Keys.Select(Port.Id), state.Tunnels.Keys.Select(peer => Tunnel.Id(peer)), state.NetworkTunnels.Keys,
                state.Networks.Keys.Select(network => new PersistenceId("network", network.Value)),
                state.Bridge.Configured is { } bridge ? [Bridge.Id(bridge.Bridge)] : [],
            ])
            texts.UnionWith(entities.Select(entity => CookieCause.Of(entity).Id));
        return texts;
    }

    /// <summary>The texts that an event refers to.</summary>
    public static IEnumerable<long> Of(PersistenceId stream, IEvent e) => (e switch
    {
        FlowEvent.FlowsChanged changed => changed.Added.Concat(changed.Removed),
        FlowEvent.HistoryGap gap => gap.Programmed,
        _ => [],
    }).Append(CookieCause.Of(stream).Id);
}
