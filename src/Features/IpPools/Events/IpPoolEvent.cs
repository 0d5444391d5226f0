using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.IpPools;

/// <summary>The stream <c>ip-pools/CLUSTER</c>: PodIPPools, the nodes' address blocks and PodIPClaims. A claim's key is NAMESPACE/NAME.</summary>
public abstract record IpPoolEvent : IEvent
{
    private IpPoolEvent()
    {
    }

    public abstract string Describe();

    public sealed record PoolSet(IpPool Pool) : IpPoolEvent
    {
        public override string Describe() => $"{Pool} set";
    }

    public sealed record PoolRemoved([property: Redact(Sensitive.Name)] string Pool) : IpPoolEvent
    {
        public override string Describe() => $"PodIPPool {Pool} removed";
    }

    public sealed record BlockTaken([property: Redact(Sensitive.Name)] string Pool, Cidr Block, NodeRef Node) : IpPoolEvent
    {
        public override string Describe() => $"node {Node.Node} took {Block} of PodIPPool {Pool}";
    }

    /// <param name="QuarantinedAt">Set if the node was removed. A node itself returns a block only after the quarantine of its addresses.</param>
    public sealed record BlockReturned(Cidr Block, NodeRef Node, string Reason, DateTimeOffset? QuarantinedAt = null) : IpPoolEvent
    {
        public override string Describe() => $"{Block} released by node {Node.Node}: {Reason}";
    }

    public sealed record QuarantineEnded(Cidr Block) : IpPoolEvent
    {
        public override string Describe() => $"{Block} left quarantine";
    }

    /// <summary>Also written when a claim gets another owner or IP family.</summary>
    /// <param name="Owner">Null if a user created the claim.</param>
    public sealed record ClaimReserved([property: Redact(Sensitive.PodKey)] string Claim, [property: Redact(Sensitive.Name)] string Pool,
        ImmutableArray<IpAddress> Addresses, ClaimOwner? Owner = null) : IpPoolEvent
    {
        public override string Describe() => $"PodIPClaim {Claim} got {string.Join(", ", Addresses)} of PodIPPool {Pool}";
    }

    public sealed record ClaimBound([property: Redact(Sensitive.PodKey)] string Claim, NodeRef Node, PodRef Pod, long Generation) : IpPoolEvent
    {
        public override string Describe() => $"PodIPClaim {Claim} bound to pod {Pod} on node {Node.Node}";
    }

    public sealed record ClaimUnbound([property: Redact(Sensitive.PodKey)] string Claim, NodeRef Node, string Reason) : IpPoolEvent
    {
        public override string Describe() => $"PodIPClaim {Claim} unbound from node {Node.Node}: {Reason}";
    }

    public sealed record ClaimReleased([property: Redact(Sensitive.PodKey)] string Claim, string Reason) : IpPoolEvent
    {
        public override string Describe() => $"PodIPClaim {Claim} released its addresses: {Reason}";
    }
}

/// <summary>The StatefulSet or Pod for which Fabric created a claim.</summary>
public sealed record ClaimOwner([property: Redact(Sensitive.Identifier)] string ApiVersion, [property: Redact(Sensitive.Identifier)] string Kind,
    [property: Redact(Sensitive.Pod)] string Name, [property: Redact(Sensitive.Uid)] string Uid)
{
    public const string PodKind = "Pod", StatefulSetKind = "StatefulSet";

    [JsonIgnore]
    public bool IsPod => Kind == PodKind;
}
