using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>mesh/NETWORK</c>: which VTEPs belong to an overlay network.</summary>
public abstract record MeshEvent : IEvent
{
    private MeshEvent()
    {
    }

    public abstract string Describe();

    /// <summary>The first event: the mesh's encapsulation, which its nodes must share.</summary>
    public sealed record MeshOpened([property: Redact(Sensitive.Network)] string Network, Vni Vni, OverlayKind Overlay, int OverlayPort) : MeshEvent
    {
        public override string Describe() => $"mesh of network {Network} opened: {Overlay} port {OverlayPort}, VNI {Vni}";
    }

    /// <summary>A node joined, or its addresses or CIDRs changed. The event replaces the node's previous entry.</summary>
    /// <param name="PodCidrsSequenceNr">The sequence number of the allocation state that the CIDRs come from. Older CIDRs never replace newer ones.</param>
    /// <param name="Addresses">The node's addresses other than its VTEPs, sorted, which policies can match; null if there are none.</param>
    public sealed record VtepJoined(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, ImmutableArray<IpAddress> Vteps,
        ImmutableArray<Cidr> PodCidrs, long PodCidrsSequenceNr,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<IpAddress>? Addresses = null) : MeshEvent
    {
        /// <summary>The host ports of the node's pods on the default network; null if its agent is below <see cref="FormatLevel.Relays"/>.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableArray<PodHostPort>? HostPorts { get; init; }

        public override string Describe() =>
            $"node {Node} joined the mesh: VTEP {string.Join(", ", Vteps)}, pods {string.Join(", ", PodCidrs)}";
    }

    public sealed record VtepLeft(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, string Reason) : MeshEvent
    {
        public override string Describe() => $"node {Node} left the mesh: {Reason}";
    }
}
