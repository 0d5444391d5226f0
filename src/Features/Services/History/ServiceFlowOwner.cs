using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Links Service flows to the events that caused them, which are in the node's separate Services journal.</summary>
internal sealed class ServiceFlowOwner : IFlowOwner
{
    public FlowKind Kind => ServicesFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [ServiceEvents.Stream(node)];

    public string? Describe(PersistenceId owner) => owner.Kind == ServiceEvents.Kind ? "Services" : null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([owner]);

    public async Task<IEnumerable<PersistenceId>> UnrecordedOwnersAsync(NodeHistory history, CancellationToken cancellationToken) =>
        (await history.ListStreamsAsync($"{AgentLifecycle.PersistenceKind}/", cancellationToken))
            .Select(node => new PersistenceId(ServiceEvents.Kind, node.Key));
}
