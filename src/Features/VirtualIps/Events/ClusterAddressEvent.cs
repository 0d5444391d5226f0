using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The stream <c>addresses/CLUSTER</c>: the virtual IPs, which belong to the cluster and not to a node, and their owners.</summary>
public abstract record ClusterAddressEvent : IEvent
{
    private ClusterAddressEvent()
    {
    }

    public abstract string Describe();

    /// <summary>A pool was created, or its ranges changed. Allocated addresses stay with their owners.</summary>
    public sealed record AddressPoolSet(string Pool, ImmutableArray<AddressRange> Ranges) : ClusterAddressEvent
    {
        public override string Describe() => $"address pool {Pool} has {string.Join(", ", Ranges)}";
    }

    /// <summary>The pool assigns no more addresses. Allocated addresses stay with their owners.</summary>
    public sealed record AddressPoolRemoved(string Pool, string Reason) : ClusterAddressEvent
    {
        public override string Describe() => $"address pool {Pool} assigns no more addresses: {Reason}";
    }

    /// <summary>An address was allocated, or the ports with which its owner shares it were updated.</summary>
    /// <param name="Sharing">Null: the owner does not share the address.</param>
    public sealed record VirtualIpAllocated(IpAddress Address, string Pool, [property: JsonPropertyName("holder")] AddressOwner Owner, DateTimeOffset At,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] AddressSharing? Sharing = null) : ClusterAddressEvent
    {
        public override string Describe() => $"{Address} of address pool {Pool} was assigned to {Owner}{(Sharing is null ? "" : $", {Sharing}")}";
    }

    /// <summary>The address is quarantined. Meanwhile it is allocated only on request, to its last owner, or if no other address is left.</summary>
    public sealed record VirtualIpReleased(
        IpAddress Address, [property: JsonPropertyName("holder")] AddressOwner Owner, string Reason, DateTimeOffset At) : ClusterAddressEvent
    {
        public override string Describe() => $"{Address} was released by {Owner}: {Reason}";
    }

    /// <summary>These addresses have left quarantine, and are free for any owner.</summary>
    public sealed record VirtualIpQuarantineEnded(ImmutableArray<IpAddress> Addresses) : ClusterAddressEvent
    {
        public override string Describe() => $"{string.Join(", ", Addresses)} left quarantine";
    }
}

/// <summary>The Kubernetes object that owns an address.</summary>
/// <param name="Kind">Such as Service.</param>
/// <param name="Namespace">Empty for a kind without namespaces.</param>
/// <param name="Uid">Distinguishes objects with the same name.</param>
public sealed record AddressOwner([property: Redact(Sensitive.Identifier)] string Kind, [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Service)] string Name, [property: Redact(Sensitive.Uid)] string Uid)
{
    public override string ToString() => Namespace.Length == 0 ? $"{Kind} {Name}" : $"{Kind} {Namespace}/{Name}";
}

/// <summary>An owner shares its address with owners that have the same key and use different ports.</summary>
/// <param name="Ports">In ordinal order, each as <c>TCP/80</c>.</param>
public sealed record AddressSharing(string Key, ImmutableArray<string> Ports)
{
    public bool CanShareWith(AddressSharing other) => other.Key == Key && !Ports.Any(p => other.Ports.Contains(p));

    // Records compare immutable arrays by reference.
    public bool Equals(AddressSharing? other) => other is not null && other.Key == Key && Ports.SequenceEqual(other.Ports);

    public override int GetHashCode() => HashCode.Combine(Key, Ports.Length);

    public override string ToString() => $"shared by '{Key}' with {string.Join(", ", Ports)}";
}
