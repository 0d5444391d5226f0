using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps.Agent;

/// <summary>A kind of Kubernetes object that claims addresses from pools. An instance serves one leader term.</summary>
public interface IAddressClaimSource
{
    /// <summary>The objects as last read, for writing their statuses.</summary>
    IEnumerable<ClaimObject> Objects { get; }

    /// <param name="pools">All pools, the preferred one first.</param>
    /// <returns>Null until all objects have been read.</returns>
    ImmutableArray<AddressClaim>? Claims(IReadOnlyList<AddressPoolObject> pools);

    /// <summary>Follows the objects until cancelled, and raises <paramref name="changed"/> after each change.</summary>
    /// <param name="writer">Writes the objects' statuses; see <see cref="ObjectWriter.ForwardChangesAsync"/>.</param>
    Task RunAsync(ObjectWriter writer, ChangeSignal changed, CancellationToken cancellationToken);

    /// <summary>Runs in each reconciliation pass before addresses are released and allocated, with the same claims, of all kinds.</summary>
    /// <param name="refusals">Receives why a claim can't be served, by its uid.</param>
    /// <returns>When to run again; null if there is no need.</returns>
    Task<TimeSpan?> PrepareAsync(ImmutableArray<AddressClaim> claims, Dictionary<string, string> refusals, CancellationToken cancellationToken) =>
        Task.FromResult<TimeSpan?>(null);
}

/// <param name="StatusFor">Returns the merge patch that gives the object its desired status; null if none is needed.</param>
public sealed record ClaimObject(AddressClaim Claim, string ApiVersion, Func<AddressClaimStatus, AddressStatuses, string?> StatusFor,
    Func<IKubernetesApi, ApiPatch, CancellationToken, Task> PatchAsync);
