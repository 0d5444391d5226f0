using System.Collections.Immutable;

namespace Fabric.Entities;

/// <summary>The features that have a part in <see cref="NodeState"/>. It is the same list for every agent, because any of them may read any journal.</summary>
internal static class StateSlices
{
    public static ImmutableArray<IStateSlice> Initial { get; } =
    [
        PolicyState.Empty,
        EgressState.Empty,
        ServiceState.Empty,
        RoutingState.Empty,
        BgpState.Empty,
        EncryptionState.Empty,
    ];
}
