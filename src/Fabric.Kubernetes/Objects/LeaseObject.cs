using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>A Lease (coordination.k8s.io/v1).</summary>
public sealed record LeaseObject(ObjectMeta Metadata, LeaseSpec? Spec = null) : IApiObject
{
    public static ResourceKind<LeaseObject> Resource { get; } =
        new("coordination.k8s.io", "v1", "Lease", "leases", IsNamespaced: true, KubernetesJson.Default.LeaseObject);
}

/// <param name="HolderIdentity">Informational only.</param>
/// <param name="LeaseDurationSeconds">At least 1.</param>
/// <param name="RenewTime">The holder's time, informational only. Observers measure expiry with their own clocks.</param>
public sealed record LeaseSpec(
    string? HolderIdentity = null,
    int? LeaseDurationSeconds = null,
    [property: JsonConverter(typeof(MicroTimeConverter))] DateTimeOffset? AcquireTime = null,
    [property: JsonConverter(typeof(MicroTimeConverter))] DateTimeOffset? RenewTime = null,
    int? LeaseTransitions = null);
