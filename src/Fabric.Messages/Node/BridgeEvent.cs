using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>bridge/NAME</c>: the integration bridge's configuration and its port number assignments.</summary>
public abstract record BridgeEvent : IEvent
{
    private BridgeEvent()
    {
    }

    public abstract string Describe();

    /// <summary>The bridge's desired configuration, from which everything on the bridge follows.</summary>
    /// <param name="ServiceCidrs">The Service CIDRs, whose addresses the host translates; null if unknown.</param>
    public sealed record BridgeConfigured([property: Redact(Sensitive.Name)] string Bridge, [property: Redact(Sensitive.Identifier)] string DatapathType,
        int PipelineVersion, InterfaceName Gateway,
        MacAddress GatewayMac, OfPort GatewayOfPort, InterfaceName TunnelPort, OfPort TunnelOfPort, OverlayKind Overlay,
        int OverlayPort, Vni Vni, int MtuBytes, int ConntrackZone, ImmutableArray<Cidr> ClusterCidrs, ImmutableArray<Cidr> PodCidrs,
        ImmutableArray<IpAddress> Vteps,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<Cidr>? ServiceCidrs = null)
        : BridgeEvent, IInterningEvent
    {
        /// <summary>The node's additional addresses, sorted; null if there are none or they are unknown.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableArray<IpAddress>? NodeAddresses { get; init; }

        /// <summary>The <see cref="ClusterCidrs"/> that hold individually routed IP pool blocks instead of pod CIDRs; null if there are none.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableArray<Cidr>? RoutedCidrs { get; init; }

        /// <summary>The ranges from which nodes get their pod CIDRs.</summary>
        [JsonIgnore]
        public ImmutableArray<Cidr> PodCidrRanges => ClusterCidrs.RemoveRange(RoutedCidrs ?? []);

        /// <summary>Whether flows set the tunnel source address, because the host's routes would select a different one.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool SetsTunnelSource { get; init; }

        /// <summary>Whether tunnel packets get a UDP checksum. Over IPv6, the kernel's VXLAN devices drop packets without one.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasTunnelChecksums { get; init; }

        /// <summary>The MTU of paths without encapsulation; null if the node accepts only tunnels. <see cref="MtuBytes"/> is the tunnels'.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public int? DirectMtuBytes { get; init; }

        /// <summary>By how much <see cref="MtuBytes"/> is lowered to leave room for an outer encapsulation, such as WireGuard.</summary>
        [JsonPropertyName("encryptionOverheadBytes")]
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int ReservedBytes { get; init; }

        /// <summary>The MTU of the gateway, and of pods on the default network.</summary>
        [JsonIgnore]
        public int PodMtuBytes => DirectMtuBytes ?? MtuBytes;

        /// <summary>The strings that the journal interns with this event, so that a flow's cookie can be resolved to its stream.</summary>
        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts
        {
            get
            {
                var cause = CookieCause.Of(new PersistenceId("bridge", Bridge));
                return [(cause.Id, cause.Text)];
            }
        }

        // Immutable arrays compare by reference, but a repeated configuration must compare as equal.
        public bool Equals(BridgeConfigured? other) => other is not null
            && (Bridge, DatapathType, PipelineVersion, Gateway, GatewayMac, GatewayOfPort, TunnelPort)
                == (other.Bridge, other.DatapathType, other.PipelineVersion, other.Gateway, other.GatewayMac, other.GatewayOfPort, other.TunnelPort)
            && (TunnelOfPort, Overlay, OverlayPort, Vni, MtuBytes, ConntrackZone, SetsTunnelSource)
                == (other.TunnelOfPort, other.Overlay, other.OverlayPort, other.Vni, other.MtuBytes, other.ConntrackZone, other.SetsTunnelSource)
            && (HasTunnelChecksums, DirectMtuBytes, ReservedBytes) == (other.HasTunnelChecksums, other.DirectMtuBytes, other.ReservedBytes)
            && ClusterCidrs.SequenceEqual(other.ClusterCidrs) && PodCidrs.SequenceEqual(other.PodCidrs) && Vteps.SequenceEqual(other.Vteps)
            && (RoutedCidrs ?? []).SequenceEqual(other.RoutedCidrs ?? [])
            && (ServiceCidrs ?? []).SequenceEqual(other.ServiceCidrs ?? []) && (NodeAddresses ?? []).SequenceEqual(other.NodeAddresses ?? []);

        public override int GetHashCode() => HashCode.Combine(Bridge, Vni, MtuBytes);

        public override string Describe() =>
            $"bridge {Bridge} configured: {DatapathType} datapath, {Overlay} port {OverlayPort}, VNI {Vni}, MTU {MtuBytes}, pipeline {PipelineVersion}"
            + (DirectMtuBytes is { } direct ? $", direct routing with MTU {direct}" : "");
    }

    /// <param name="WasQuarantined">Whether the port number was still quarantined after its last release.</param>
    public sealed record OfPortTaken(AttachmentId Attachment, OfPort OfPort, [property: JsonPropertyName("endedRest")] bool WasQuarantined) : BridgeEvent
    {
        public override string Describe() => $"ofport {OfPort} assigned to {Attachment}";
    }

    public sealed record OfPortFreed(AttachmentId Attachment, OfPort OfPort, DateTimeOffset At) : BridgeEvent
    {
        public override string Describe() => $"ofport {OfPort} released by {Attachment}";
    }
}
