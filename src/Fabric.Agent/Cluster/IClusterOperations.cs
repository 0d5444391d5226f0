using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>The cluster operations that this agent offers to operators. Called on the event loop.</summary>
/// <remarks>Each operation is idempotent: a retry completes an earlier call that was interrupted.</remarks>
public interface IClusterOperations
{
    Task<OperationOutcome> DrainAsync(NodeName node, bool isDrained, CancellationToken cancellationToken);

    /// <param name="uid">Removes only the node with this uid; null removes all nodes that had the name.</param>
    Task<OperationOutcome> RemoveAsync(NodeName node, string? uid, bool isForced, CancellationToken cancellationToken);

    /// <summary>Finalizes the upgrade. After that, agents can't be rolled back to the previous release.</summary>
    Task<OperationOutcome> FinalizeUpgradeAsync(CancellationToken cancellationToken);

    Task<OperationOutcome> AddCidrAsync(ClusterCidr range, CancellationToken cancellationToken);

    /// <param name="vni">Null for the next free one.</param>
    Task<OperationOutcome> CreateNetworkAsync(
        NetworkName network, Vni? vni, ImmutableArray<NetworkSubnet> subnets, bool isRouted, CancellationToken cancellationToken);

    Task<OperationOutcome> DeleteNetworkAsync(NetworkName network, CancellationToken cancellationToken);
}

/// <summary>The outcome of an operation on the cluster.</summary>
public abstract record OperationOutcome
{
    private OperationOutcome()
    {
    }

    public sealed record Done(string Message) : OperationOutcome;

    /// <summary>Nothing has changed.</summary>
    public sealed record Refused(RejectionCode Code, string Message) : OperationOutcome;

    /// <summary>The operation may have taken effect. Retry it.</summary>
    public sealed record Unavailable(string Reason) : OperationOutcome;
}
