using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>tunnel/NODE</c>, or <c>tunnel/NETWORK/NODE</c> for a virtual network: this node's tunnel to one peer.</summary>
public abstract record TunnelEvent : IEvent
{
    private TunnelEvent()
    {
    }

    public abstract string Describe();

    public static PersistenceId IdOf(NetworkName? network, NodeName peer) =>
        new("tunnel", network is { } name ? $"{name}/{peer}" : peer.Value);

    private static string NetworkSuffix(NetworkName? network) => network is { } name ? $" in network {name}" : "";

    /// <summary>Traffic to the peer's pods is now sent to its VTEP. The event replaces the tunnel's previous settings.</summary>
    /// <param name="Network">The virtual network; null for the default one.</param>
    /// <param name="Key">The tunnel key for a peer that runs another CNI plugin, such as 0 for a k-vswitch node; null for the network's VNI.</param>
    /// <param name="RoutedVni">
    /// The virtual network's VNI, if it is routed. Pods of all routed networks then reach the peer's pods, even if this node has not joined the
    /// network.
    /// </param>
    /// <param name="Addresses">The peer's addresses other than its VTEPs, which policies can match; null if there are none.</param>
    /// <param name="VtepMacs">The MAC of each VTEP, for a peer whose VTEPs are VXLAN devices of the kernel, as flannel's are; otherwise null.</param>
    public sealed record TunnelOpened(NodeName Peer, [property: Redact(Sensitive.Uid)] string PeerUid, ImmutableArray<IpAddress> Vteps,
        ImmutableArray<Cidr> PodCidrs,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkName? Network = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] uint? Key = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] Vni? RoutedVni = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<IpAddress>? Addresses = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<MacAddress>? VtepMacs = null)
        : TunnelEvent, IInterningEvent
    {
        /// <inheritdoc cref="MeshEvent.VtepJoined.HostPorts"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableArray<PodHostPort>? HostPorts { get; init; }

        /// <summary>Whether the peer accepts packets with an external client's address. Otherwise such a client must be masqueraded.</summary>
        [JsonIgnore]
        public bool AcceptsRelays => HostPorts is not null;

        /// <summary>The tunnel's id as text, stored with this event so that a flow's cookie can be traced back to the tunnel.</summary>
        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts
        {
            get
            {
                var cause = CookieCause.Of(IdOf(Network, Peer));
                return [(cause.Id, cause.Text)];
            }
        }

        public override string Describe() =>
            $"tunnel to {Peer}{NetworkSuffix(Network)} opened: VTEP {string.Join(", ", Vteps)}, pods {string.Join(", ", PodCidrs)}";
    }

    public sealed record TunnelClosed(NodeName Peer, string Reason,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkName? Network = null) : TunnelEvent
    {
        public override string Describe() => $"tunnel to {Peer}{NetworkSuffix(Network)} closed: {Reason}";
    }
}
