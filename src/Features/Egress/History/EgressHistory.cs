using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>Adds egress IPs to <c>fabric why</c>, <c>fabric diff</c> and <c>fabric ports</c>.</summary>
internal sealed class EgressHistory : IFlowOwner, IDiffSource, IPortDetails
{
    public FlowKind Kind => EgressFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) =>
        [EgressChanged.Stream(node), .. state.Egress.Paths.Values.Select(p => p.Owner)];

    public string? Describe(PersistenceId owner) => owner.Kind switch
    {
        EgressPath.OwnerKind => $"EgressAddress {owner.Key}",
        EgressChanged.StreamKind => "egress addresses",
        _ => null,
    };

    // An EgressAddress has no stream of its own on a node: the node's stream records all of them.
    public async Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        owner.Kind == EgressChanged.StreamKind ? [ClusterObserver.Id(owner)]
        : await history.ListStreamsAsync($"{ClusterObserver.PersistenceKind}/{EgressChanged.StreamKind}/", cancellationToken);

    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var stream = ClusterObserver.Id(EgressChanged.Stream(node));
        foreach (var path in state.Egress.Paths.Values)
            yield return new StateItem("egress address", path.Name, path.Name, [("addresses", string.Join(',', path.EgressIps))],
                new CauseSelector(stream, SubjectOf(path)));
        foreach (var (key, pod) in state.Egress.Pods)
        {
            if (pod.Number is { } number && state.Egress.Paths.GetValueOrDefault(number) is { } path)
                yield return new StateItem("egress of pod", key, key, [("leaves by", $"EgressAddress {path.Name}")], new CauseSelector(stream, key), pod.Pod);
        }
    }

    public bool? IsAbout(IEvent e, string subject) => e is not EgressChanged change ? null
        : change.Paths.Select(SubjectOf).Concat(change.Pods.Select(p => p.Key)).Concat(change.RemovedPods).Contains(subject)
            || change.RemovedPaths.Any(number => subject.EndsWith($"#{number}", StringComparison.Ordinal));

    public PortEntry AddTo(PortEntry entry, PortState port, NodeState state) => EgressProperties.PortProperty.AddTo(entry,
        port.Request is { Virtual: null, UserBridge: null, Pod: { } pod } && state.Egress.FindPod(pod)?.Number is { } number
            ? state.Egress.Paths.GetValueOrDefault(number) : null);

    /// <summary>Includes the number, because the event that deletes an EgressAddress does not have its name.</summary>
    private static string SubjectOf(EgressPath path) => $"{path.Name}#{path.Number}";
}

public static class EgressProperties
{
    internal static ResultProperty<EgressPath> PortProperty => new("egress", EgressJson.Default.EgressPath);

    extension(PortEntry port)
    {
        /// <summary>The EgressAddress that applies to the pod; null: the pod uses its node's address.</summary>
        public EgressPath? Egress => PortProperty.ReadFrom(port);
    }
}
