using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Selects the events of a stream that explain the change of one item in <c>fabric diff</c>, such as a port or a peer.</summary>
/// <param name="Subject">The name of the item within the stream; empty if the whole stream is about the item.</param>
public readonly record struct CauseSelector(PersistenceId Stream, string Subject = "")
{
    /// <summary>Whether the stream is only about this item, so that any of its events can serve as a fallback cause.</summary>
    public bool IsDedicatedStream => Stream.Kind is Port.PersistenceKind or Tunnel.PersistenceKind;

    /// <summary>Whether the event starts a change of the item, as opposed to being an intermediate step.</summary>
    public bool Includes(IEvent e) => e switch
    {
        PortEvent => e is PortEvent.AttachmentRequested or PortEvent.DetachRequested or PortEvent.AttachmentFailed
            or PortEvent.AttachmentOrphaned or PortEvent.MacChanged,
        BridgeEvent => e is BridgeEvent.BridgeConfigured,
        NodeEvent => e is NodeEvent.PodCidrsAdopted or NodeEvent.PodCidrsWithdrawn,
        NetworkEvent.NetworkJoined joined => joined.Network.Value == Subject,
        NetworkEvent.NetworkLeft left => left.Network.Value == Subject,
        ClusterEventObserved observed => observed.Payload.TryGetProperty("node", out var node) && node.ValueEquals(Subject),
        _ => IsAbout(e, Subject),
    };

    private static bool IsAbout(IEvent e, string subject) => InstalledFeatures.Of<IDiffSource>().All(f => f.IsAbout(e, subject) != false);
}
