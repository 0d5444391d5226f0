using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Tests;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

/// <summary>Writes a journal that contains every event type, and whose final state has every part populated.</summary>
internal static class EveryEvent
{
    /// <summary>These events are written again at the end, because other samples undo their effects.</summary>
    private static readonly string[] s_finalEvents =
    [
        "agent-started-1", "rejoined-cluster-1", "drain-changed-1", "pod-cidrs-adopted-1", "bridge-configured-1", "pool-opened-1",
        "network-joined-1", "tunnel-opened-1", "tunnel-opened-1.network", "attachment-requested-1", "address-allocated-1", "ofport-taken-1",
        "address-assigned-1", "ofport-assigned-1", "attachment-ready-1",
    ];

    /// <param name="edit">Changes each sample before it is written.</param>
    /// <returns>The final state.</returns>
    public static async Task<NodeState> WriteAsync(string path, Func<IEvent, IEvent>? edit = null)
    {
        edit ??= e => e;
        await using var journal = SqliteNodeJournal.Open(path);
        await journal.RaiseLevelAsync(FormatLevel.Newest, CancellationToken.None);
        var node = new SampleNode(journal);
        var at = 0;
        foreach (var sample in NodeEventSamples.All.Values)
            await node.HappenAsync(StreamOf(sample), "r1", at += 10, edit(sample));
        await journal.SaveSnapshotAsync(NodeStateSnapshot.Of(node.State), CancellationToken.None);
        foreach (var name in s_finalEvents)
            await node.HappenAsync(StreamOf(NodeEventSamples.All[name]), "r2", at += 10, edit(NodeEventSamples.All[name]));
        var gap = (FlowEvent.HistoryGap)NodeEventSamples.All["history-gap-1"] with { Programmed = [] };
        await node.HappenAsync(StreamOf(gap), "-", at += 10, gap);
        await node.ProgramAsync(at += 10);
        var drift = (FlowEvent.DriftFound)NodeEventSamples.All["drift-found-1"] with { Repaired = false };
        await node.HappenAsync(StreamOf(drift), "-", at + 10, drift);
        return node.State;
    }

    private static PersistenceId StreamOf(IEvent e) => e switch
    {
        PortEvent => Port.Id(AttachmentId.Parse("c0ffee/eth0")),
        PoolEvent.PoolOpened { Subnet: not null } => AddressPool.Id("blue", isV6: false),
        PoolEvent.BlockAdded or PoolEvent.BlockRemoved => AddressPool.Id("ippool/databases", isV6: false),
        PoolEvent => AddressPool.Id("fabric", isV6: false),
        BridgeEvent => Bridge.Id("br-fabric"),
        TunnelEvent.TunnelOpened opened => Tunnel.Id(opened.Peer, opened.Network),
        TunnelEvent.TunnelClosed closed => Tunnel.Id(closed.Peer, closed.Network),
        NetworkEvent => NodeNetworks.Id(new NodeName("node-a")),
        FlowEvent => FlowRecorder.Id("br-fabric"),
        IObservedEvent seen => ClusterObserver.Id(seen.Source),
        NodeEvent => AgentLifecycle.Id(new NodeName("node-a")),
        _ => throw new ArgumentException($"{e.GetType().Name} has no stream: add a case to {nameof(StreamOf)}"),
    };
}
