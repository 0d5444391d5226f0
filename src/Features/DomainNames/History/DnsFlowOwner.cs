using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>Attributes the flows that send DNS answers to the agent. It adds no owners, because each flow belongs to a pod's port or to the bridge.</summary>
internal sealed class DnsFlowOwner : IFlowOwner
{
    public FlowKind Kind => DomainNamesFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [];

    public string? Describe(PersistenceId owner) => null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([owner]);
}
