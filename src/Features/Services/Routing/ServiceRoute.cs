using System.Collections.Immutable;

namespace Fabric.Services;

/// <summary>An endpoint of the dialled Service port that is ready, or terminating and still serving.</summary>
/// <param name="Traits">
/// <see cref="EndpointTraits.IsLocal"/> refers to the entry node, and the hints to the node that chooses: see <see cref="ServiceConnection"/>.
/// </param>
/// <param name="AcceptsRelays">Whether it is a pod whose node returns replies through the entry node. A hostNetwork pod is not.</param>
public readonly record struct EndpointCandidate<T>(T Endpoint, EndpointTraits Traits, bool AcceptsRelays);

/// <summary>Where a connection to a Service may lead.</summary>
/// <param name="Policy">The traffic policy that applies to it.</param>
/// <param name="Targets">Each endpoint that may get it, with the source address that it would see.</param>
public sealed record ServiceRoute<T>(TrafficPolicy Policy, ImmutableArray<(T Endpoint, SeenSource Source)> Targets);

/// <summary>The source address with which a connection arrives at a pod.</summary>
public enum SeenSource
{
    Client,

    /// <summary>Address 1 of the entry node's pod CIDR.</summary>
    EntryGateway,

    /// <summary>Address 2 of the entry node's pod CIDR.</summary>
    EntryHost,

    /// <summary>The own address of the client pod's node.</summary>
    ClientNode,
}
