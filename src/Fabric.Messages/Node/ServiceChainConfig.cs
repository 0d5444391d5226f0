using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>The configuration that service function chains require on a pod's interface.</summary>
/// <param name="Routes">Routes through the interface to the chain's first or next hop.</param>
/// <param name="Forwards">Whether the pod forwards packets that arrive on the interface.</param>
public sealed record ServiceChainConfig(ImmutableArray<PodRoute> Routes, bool Forwards)
{
    /// <summary>No chain uses the interface any more.</summary>
    public static ServiceChainConfig None { get; } = new([], false);

    // Records compare immutable arrays by reference.
    public bool Equals(ServiceChainConfig? other) => other is not null && Forwards == other.Forwards && Routes.SequenceEqual(other.Routes);

    public override int GetHashCode() => HashCode.Combine(Routes.Length, Forwards);

    public override string ToString() => this == None ? "the interface is no longer in a service chain"
        : $"the interface is in a service chain: {(Forwards ? "the pod forwards traffic" : "the pod sends traffic into the chain")}"
            + string.Concat(Routes.Select(r => $", {r.Destination} via {r.Gateway}"));
}
