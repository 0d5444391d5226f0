using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>The options of a feature that adds another encapsulation around the overlay's packets.</summary>
public interface IEncapsulation
{
    bool IsOn { get; }

    /// <summary>The encapsulation's name, for messages.</summary>
    string Name { get; }

    /// <summary>The largest overlay packet that fits a path after this encapsulation.</summary>
    int MaxPayloadBytes(int pathMtuBytes, ImmutableArray<IpAddress> vteps);
}

/// <summary>Calculates the pods' MTU from the MTU of a path in the underlay (docs/reference/pod-network.md). Nothing else subtracts an overhead.</summary>
public sealed class PodMtu(NodeOptions options, ImmutableArray<IpAddress> vteps)
{
    /// <summary>RFC 8200, section 5.</summary>
    public const int MinIpv6Bytes = 1280;

    /// <summary>Describes the encapsulation of a pod's packet.</summary>
    public string Encapsulation => EnumNames.Of(options.Overlay) + (options.OuterEncapsulation is { } outer ? $" and {outer.Name}" : "");

    // Inner Ethernet (14) and outer IPv4 (20), plus GRE with a key (8), or UDP (8) and VXLAN or Geneve (8). An outer IPv6 header is 20 bytes longer.
    private int OverlayBytes => (vteps.Any(a => a.IsV6) ? 20 : 0) + (options.Overlay == OverlayKind.Gre ? 42 : 50);

    /// <summary>The largest pod packet that fits a path with the tunnel's encapsulation only.</summary>
    public int TunnelMtu(int pathMtuBytes) => pathMtuBytes - OverlayBytes;

    /// <summary>The largest pod packet that fits a path with both the tunnel's encapsulation and the outer one, if any.</summary>
    public int EffectiveMtu(int pathMtuBytes) => TunnelMtu(options.OuterEncapsulation?.MaxPayloadBytes(pathMtuBytes, vteps) ?? pathMtuBytes);

    /// <summary>The size of a pod's packet after the tunnel's encapsulation.</summary>
    public int TunnelPacketBytes(int podBytes) => podBytes + OverlayBytes;

    /// <summary>The MTU of pods whose packets are not encapsulated.</summary>
    public int DirectMtu(int tunnelMtuBytes) => options.MtuBytes ?? TunnelPacketBytes(tunnelMtuBytes);

    /// <summary>By how much the tunnel's MTU must be lowered for an outer encapsulation. An MTU set in the options already fits.</summary>
    public int ReservedBytesFor(IEncapsulation outer, int tunnelMtuBytes, bool hasIpv6Pods)
    {
        var fitting = TunnelMtu(outer.MaxPayloadBytes(TunnelPacketBytes(tunnelMtuBytes), vteps));
        return options.MtuBytes is not null ? 0 : Math.Max(0, tunnelMtuBytes - (hasIpv6Pods ? Math.Max(fitting, MinIpv6Bytes) : fitting));
    }

    /// <summary>The MTUs of a pod that is attached now: for the tunnel, and on the default network if the node routes that directly.</summary>
    public (int Tunneled, int? Direct) ForNewPod(int tunnelMtuBytes, BridgeEvent.BridgeConfigured? bridge) =>
        (tunnelMtuBytes - (bridge?.ReservedBytes ?? 0), options.RoutesDirectly ? bridge?.DirectMtuBytes : null);
}
