using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The stream <c>addresses/CLUSTER</c>: addresses that belong to the cluster and not to a node, and who has them.</summary>
public abstract record ClusterAddressEvent : IEvent
{
    private ClusterAddressEvent()
    {
    }

    public abstract string Describe();

    /// <summary>A pool is new or has other addresses. Addresses that were given before stay with their holders.</summary>
    public sealed record AddressPoolSet(string Pool, ImmutableArray<AddressRange> Ranges) : ClusterAddressEvent
    {
        public override string Describe() => $"address pool {Pool} has {string.Join(", ", Ranges)}";
    }

    /// <summary>No more addresses come from the pool. Those that were given stay with their holders.</summary>
    public sealed record AddressPoolRemoved(string Pool, string Reason) : ClusterAddressEvent
    {
        public override string Describe() => $"address pool {Pool} assigns no more addresses: {Reason}";
    }

    /// <summary>Also says anew by which ports a holder shares an address that it has.</summary>
    /// <param name="Sharing">Null: the holder has the address for itself.</param>
    public sealed record AddressGiven(IpAddress Address, string Pool, AddressOwner Holder, DateTimeOffset At,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] AddressSharing? Sharing = null) : ClusterAddressEvent
    {
        public override string Describe() => $"{Address} of address pool {Pool} was assigned to {Holder}{(Sharing is null ? "" : $", {Sharing}")}";
    }

    /// <summary>The address rests until the quarantine has passed. Before that it is given only to who asks for it, or if no other is left.</summary>
    public sealed record AddressReturned(IpAddress Address, AddressOwner Holder, string Reason, DateTimeOffset At) : ClusterAddressEvent
    {
        public override string Describe() => $"{Address} was released by {Holder}: {Reason}";
    }

    /// <summary>Anybody may be given these addresses now.</summary>
    public sealed record AddressesRested(ImmutableArray<IpAddress> Addresses) : ClusterAddressEvent
    {
        public override string Describe() => $"{string.Join(", ", Addresses)} left quarantine";
    }
}

/// <summary>The Kubernetes object that has an address.</summary>
/// <param name="Kind">Such as Service.</param>
/// <param name="Namespace">Empty for a kind without namespaces.</param>
/// <param name="Uid">Another object of the same name has another one.</param>
public sealed record AddressOwner([property: Redact(Sensitive.Identifier)] string Kind, [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Service)] string Name, [property: Redact(Sensitive.Uid)] string Uid)
{
    public override string ToString() => Namespace.Length == 0 ? $"{Kind} {Name}" : $"{Kind} {Namespace}/{Name}";
}

/// <summary>On what terms a holder shares its address: with those that name the same key, and use other ports.</summary>
/// <param name="Ports">In ordinal order, each as <c>TCP/80</c>.</param>
public sealed record AddressSharing(string Key, ImmutableArray<string> Ports)
{
    public bool Admits(AddressSharing other) => other.Key == Key && !Ports.Any(p => other.Ports.Contains(p));

    // Records compare immutable arrays by reference.
    public bool Equals(AddressSharing? other) => other is not null && other.Key == Key && Ports.SequenceEqual(other.Ports);

    public override int GetHashCode() => HashCode.Combine(Key, Ports.Length);

    public override string ToString() => $"shared by '{Key}' with {string.Join(", ", Ports)}";
}
