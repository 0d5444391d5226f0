using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The addresses at which a node's pods reach the node itself.</summary>
public static class LocalNodeAddresses
{
    /// <param name="bridge">Null: the node has no pods yet.</param>
    public static ImmutableArray<IpAddress> Of(BridgeEvent.BridgeConfigured? bridge) => bridge is null ? [] :
    [
        .. bridge.PodCidrs.SelectMany(block => GatewayLayout.Addresses([block])).OrderBy(a => a.IsHostSource).Select(a => a.Value)
            .Concat(bridge.Vteps).Concat(bridge.NodeAddresses ?? []).Distinct(),
    ];
}
