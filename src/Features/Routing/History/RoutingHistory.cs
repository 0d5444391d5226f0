using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>Direct routing in <c>fabric why</c> and <c>fabric diff</c>.</summary>
internal sealed class RoutingHistory : IFlowOwner, IDiffSource
{
    public FlowKind Kind => RoutingFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [RoutingChanged.Stream(node)];

    public string? Describe(PersistenceId owner) => owner.Kind == RoutingChanged.StreamKind ? "direct routing" : null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([ClusterObserver.Id(owner)]);

    public IEnumerable<StateItem> Items(NodeState state, NodeName node) => state.Routing.Paths.Values.Select(path => new StateItem(
        "path", $"{path.PodCidr}", $"to {path.PodCidr} of {path.Peer}", [("path", EnumNames.Of(path.Kind)), ("because", path.Reason ?? "")],
        new CauseSelector(ClusterObserver.Id(RoutingChanged.Stream(node)), $"{path.PodCidr}")));

    public bool? IsAbout(IEvent e, string subject) =>
        e is RoutingChanged change ? change.Paths.Select(path => path.PodCidr).Concat(change.RemovedPaths).Any(cidr => $"{cidr}" == subject) : null;
}
