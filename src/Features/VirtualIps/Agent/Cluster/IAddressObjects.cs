using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The address pools and the objects that request addresses, which the leader watches and updates during its term.</summary>
public interface IAddressObjects
{
    /// <summary>Raised after each change of the result of <see cref="Snapshot"/>.</summary>
    ChangeSignal Changed { get; }

    /// <summary>All objects; null until they have been read in full since <see cref="RunAsync"/> began.</summary>
    /// <remarks>They may be stale: an object may have changed since, and may not have its latest status yet.</remarks>
    AddressObservation? Snapshot();

    /// <inheritdoc cref="IAddressClaimSource.PrepareAsync"/>
    Task<TimeSpan?> PrepareAsync(ImmutableArray<AddressClaim> claims, Dictionary<string, string> refusals, CancellationToken cancellationToken) =>
        Task.FromResult<TimeSpan?>(null);

    /// <summary>
    /// Sets the desired status of each object, by its uid. Other objects are left unchanged. Returns at once; <see cref="RunAsync"/> writes the differences.
    /// </summary>
    void SetDesiredStatus(AddressStatuses statuses);

    /// <summary>Watches the objects and writes their status until cancelled, and then returns. Failures are reported and retried.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}

public sealed record AddressObservation(ImmutableArray<PoolObservation> Pools, ImmutableArray<AddressClaim> Claims);

/// <summary>An AddressPool object.</summary>
/// <param name="Generation">Changes with the spec.</param>
/// <param name="Fault">Why the spec can't be read, naming the field; null if it can.</param>
public sealed record PoolObservation(
    ObjectRef Ref, long Generation, DateTimeOffset CreatedAt, ImmutableArray<AddressRange> Ranges, string? Fault = null)
{
    /// <summary>The nodes that may announce its addresses; null: all.</summary>
    public ObjectSelector? NodeSelector { get; init; }

    /// <summary>The interfaces on which its addresses may be announced, the preferred one first; empty: the one whose subnet has the address.</summary>
    public ImmutableArray<string> Interfaces { get; init; } = [];
}

/// <summary>A Service or another object that asks for addresses, or whose status names some.</summary>
/// <param name="Families">
/// The IP families of a Service's ClusterIPs, or those that another object may have: false is IPv4, true IPv6. Empty if it requests no address from Fabric.
/// </param>
/// <param name="StatusAddresses">The addresses in its status.</param>
/// <param name="Pools">The matching pools, in order of preference.</param>
public record AddressClaim(ObjectRef Ref, ImmutableArray<bool> Families, ImmutableArray<IpAddress> StatusAddresses, ImmutableArray<string> Pools)
{
    /// <summary>Whether it explicitly requests Fabric. Other load balancers may serve a Service without a load balancer class.</summary>
    public bool HasFabricClass { get; init; }

    /// <summary>Whether its status has a hostname, which Fabric never writes.</summary>
    public bool HasStatusHostname { get; init; }

    /// <summary>Whether a cloud's controller has begun to create a load balancer for it, which may take minutes.</summary>
    public bool HasCloudFinalizer { get; init; }

    /// <summary>Whether a backup tool has created it, which may be about to write its former status.</summary>
    public bool IsRestored { get; init; }

    /// <summary>The specific addresses that it requests, at most one of each family; empty for any address.</summary>
    public ImmutableArray<IpAddress> RequestedAddresses { get; init; } = [];

    /// <summary>Null: it does not share its addresses.</summary>
    public AddressSharing? Sharing { get; init; }

    /// <summary>The namespaces with whose Services it may share its addresses; null: all.</summary>
    public ImmutableArray<string>? SharingNamespaces { get; init; }

    /// <summary>A Service's ports in ordinal order, each as <c>TCP/80</c>.</summary>
    public ImmutableArray<string> Ports { get; init; } = [];

    /// <summary>Namespace and pod selector: equal for Services with the same pods. Null without a selector.</summary>
    public string? SelectorKey { get; init; }

    /// <summary>The only pool from which it wants a new address; null: any of <see cref="Pools"/>.</summary>
    public string? RequestedPool { get; init; }

    /// <summary>Whether external clients reach it only through nodes that have its endpoints (<c>externalTrafficPolicy</c>).</summary>
    public bool IsLocal { get; init; }

    /// <summary>The nodes that have its endpoints; null: it accepts connections on every node.</summary>
    public EndpointLocations? EndpointLocations { get; init; }

    /// <summary>Why its request is invalid, naming the field; null if it is valid.</summary>
    public string? Fault { get; init; }

    public bool IsService => Ref.Kind == ServiceObject.Resource.Kind;

    public AddressOwner Owner => new(Ref.Kind, Ref.Namespace, Ref.Name, Ref.Uid);

    /// <summary>Velero gives every object that it restores this label.</summary>
    public static bool HasRestoreLabel(ObjectMeta metadata) => metadata.Labels?.ContainsKey("velero.io/restore-name") == true;
}

/// <summary>The nodes that have endpoints of each family, in the order of their names.</summary>
public sealed record EndpointLocations(ImmutableArray<NodeName> V4, ImmutableArray<NodeName> V6)
{
    public ImmutableArray<NodeName> ForFamily(bool isV6) => isV6 ? V6 : V4;
}

/// <summary>The desired status of the objects, by uid.</summary>
public sealed record AddressStatuses(
    ImmutableSortedDictionary<string, PoolReport> Pools, ImmutableSortedDictionary<string, AddressClaimStatus> Claims)
{
    /// <summary>The node of each address.</summary>
    public ImmutableSortedDictionary<IpAddress, AddressAssignments.Assignment> Assignments { get; init; } =
        ImmutableSortedDictionary<IpAddress, AddressAssignments.Assignment>.Empty;
}

/// <summary>The status that an AddressPool object should have.</summary>
/// <param name="Generation">The generation of the spec that this is about.</param>
/// <param name="Free">The number of addresses available now; at most <see cref="long.MaxValue"/>.</param>
/// <param name="Reason">A machine-readable CamelCase word; docs/reference/conditions.md lists them all.</param>
/// <param name="Message">A human-readable description of the problem and its fix.</param>
public sealed record PoolReport(long Generation, int Used, long Free, bool IsReady, string Reason, string Message);

/// <param name="Allocated">All addresses that the claim has.</param>
/// <param name="Addresses">The addresses that the Service's status should list; null leaves it unchanged.</param>
/// <param name="PendingReason">Why it lacks an address, or did not get the requested one; null if it has all.</param>
public sealed record AddressClaimStatus(AddressClaim Claim, ImmutableArray<IpAddress> Allocated, ImmutableArray<IpAddress>? Addresses, string? PendingReason)
{
    /// <summary>Why it does not keep an address of its status, although it requests no other; null if it keeps all.</summary>
    public string? LossReason { get; init; }

    /// <summary>Whether it is pending only because Fabric has no pool, so that it may be meant for another load balancer.</summary>
    public bool IsUnclaimed { get; init; }
}
