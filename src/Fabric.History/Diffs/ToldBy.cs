using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The events that explain a part of the state: those of a stream that are about it.</summary>
/// <param name="Subject">What they must be about; empty if the whole stream is about it.</param>
public readonly record struct ToldBy(PersistenceId Stream, string Subject = "")
{
    /// <summary>Whether the stream is about nothing else, so that any of its events is better than none.</summary>
    public bool IsOnlyIts => Stream.Kind is Port.PersistenceKind or Tunnel.PersistenceKind;

    /// <summary>Whether other events follow from this one, so that it is not only a step on the way.</summary>
    public bool Includes(IEvent e) => e switch
    {
        PortEvent => e is PortEvent.AttachmentRequested or PortEvent.DetachRequested or PortEvent.AttachmentFailed
            or PortEvent.AttachmentOrphaned or PortEvent.MacChanged,
        BridgeEvent => e is BridgeEvent.BridgeConfigured,
        NodeEvent => e is NodeEvent.PodCidrsAdopted or NodeEvent.PodCidrsWithdrawn,
        NetworkEvent.NetworkJoined joined => joined.Network.Value == Subject,
        NetworkEvent.NetworkLeft left => left.Network.Value == Subject,
        ClusterEventObserved seen => seen.Payload.TryGetProperty("node", out var node) && node.ValueEquals(Subject),
        _ => IsAbout(e, Subject),
    };

    private static bool IsAbout(IEvent e, string subject) => InstalledFeatures.Of<IDiffSource>().All(f => f.IsAbout(e, subject) != false);
}
