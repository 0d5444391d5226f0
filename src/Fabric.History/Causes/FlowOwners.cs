using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Display names of the entities that own flows.</summary>
public static class FlowOwners
{
    /// <summary>The persistence id kind used for the owner of a virtual network's flows.</summary>
    public const string NetworkKind = "network";

    /// <param name="state">Supplies a port's pod name, but only while the port exists.</param>
    public static string DisplayName(NodeState state, PersistenceId? owner) => owner switch
    {
        null => "of an unknown cause",
        { Kind: Port.PersistenceKind } id => AttachmentId.TryParse(id.Key, null, out var attachment)
            && state.Ports.GetValueOrDefault(attachment)?.Request?.Pod is { } pod ? $"pod {pod}" : $"attachment {id.Key}",
        { Kind: Tunnel.PersistenceKind } id => $"peer {id.Key}",
        { Kind: NetworkKind } id => $"network {id.Key}",
        { Kind: Bridge.PersistenceKind } => "the bridge itself",
        { } id => FeatureOf(id)?.Describe(id) ?? id.Value,
    };

    internal static IFlowOwner? FeatureOf(PersistenceId owner) => InstalledFeatures.Of<IFlowOwner>().FirstOrDefault(f => f.Describe(owner) is not null);
}
