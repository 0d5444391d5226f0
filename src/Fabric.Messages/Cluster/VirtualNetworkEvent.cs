using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>networks/CLUSTER</c>: the virtual networks, and which node holds which of their addresses.</summary>
public abstract record VirtualNetworkEvent : IEvent
{
    private VirtualNetworkEvent()
    {
    }

    public abstract string Describe();

    public abstract NetworkName Network { get; init; }

    /// <param name="IsVniChosen">The operator asked for this VNI; otherwise it is the next one that has never been used.</param>
    /// <param name="IsRouted">Whether traffic is routed between this network and all other routed networks.</param>
    /// <param name="IsRestricted">Whether Kubernetes' pods need a grant to join. Earlier releases ignore it, and their networks lack it.</param>
    public sealed record NetworkCreated(NetworkName Network, Vni Vni, bool IsVniChosen, ImmutableArray<NetworkSubnet> Subnets,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsRouted = false,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsRestricted = false)
        : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"network {Network} created: VNI {Vni}, {string.Join("; ", Subnets)}{(IsRouted ? ", routed" : "")}";
    }

    /// <summary>Pods of this namespace used a network of an earlier release, which needed no grant. The namespace keeps its access.</summary>
    public sealed record NamespaceKept(NetworkName Network, [property: Redact(Sensitive.Namespace)] string Namespace) : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"namespace {Namespace} keeps its access to network {Network}";
    }

    /// <summary>No node held a block or an address of the network when it was deleted.</summary>
    public sealed record NetworkDeleted(NetworkName Network, Vni Vni) : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"network {Network} deleted, VNI {Vni}";
    }

    /// <summary>The cleanup of a deleted network is complete: every node has left its tunnel mesh.</summary>
    public sealed record NetworkPurged(NetworkName Network, Vni Vni) : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"every node has left the deleted network {Network}, VNI {Vni}";
    }

    /// <summary>Lists all address blocks that a node has from now on, at least one of each family.</summary>
    public sealed record BlocksAllocated(NetworkName Network, NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, ImmutableArray<Cidr> Blocks)
        : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"node {Node} took {string.Join(", ", Blocks)} of network {Network}";
    }

    /// <summary>A node's blocks were released. While they are quarantined, only that node can allocate them again.</summary>
    public sealed record BlocksReleased(
        NetworkName Network, NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, ImmutableArray<Cidr> Blocks, string Reason, DateTimeOffset At)
        : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"{string.Join(", ", Blocks)} of network {Network} released by node {Node}: {Reason}";
    }

    /// <summary>The blocks' quarantine has ended, so any node can allocate them.</summary>
    public sealed record BlockQuarantineEnded(NetworkName Network, ImmutableArray<Cidr> Blocks) : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"{string.Join(", ", Blocks)} of network {Network} left quarantine";
    }

    /// <summary>A pod asked for this address, which lies outside its node's block.</summary>
    public sealed record AddressClaimed(NetworkName Network, IpAddress Address, NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid,
        AttachmentId Attachment)
        : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"node {Node} claimed {Address} of network {Network} for {Attachment}";
    }

    /// <param name="QuarantinedSince">
    /// The start of the address's quarantine. Set if the node was removed without releasing the address, because the pod may still run.
    /// </param>
    public sealed record ClaimReleased(
        NetworkName Network, IpAddress Address, NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, AttachmentId Attachment, string Reason,
        [property: JsonPropertyName("restsSince")] DateTimeOffset? QuarantinedSince = null)
        : VirtualNetworkEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"{Address} of network {Network} released by node {Node}: {Reason}";
    }
}
