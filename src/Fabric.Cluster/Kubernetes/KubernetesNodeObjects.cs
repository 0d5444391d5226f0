using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>
/// Watches the Node objects (name, uid, labels, addresses and pod CIDRs), and updates the NodeNetworks of nodes without an agent. An instance runs once,
/// for one leader term.
/// </summary>
public sealed class KubernetesNodeObjects(IKubernetesApi api, WorkQueues queues, ILogger log) : INodeObjects
{
    private readonly Informer<NodeObject, NodeObservation?> _nodes = new(
        api, NodeObject.Resource, ObjectQuery.All, n => Observe(n, log), queues.Time, log);

    private readonly AbsentAgentReporter _absenceReporter = new(api, queues, log);
    private readonly NodeNetworkCollector _collector = new(api, queues.Time, log);

    private ImmutableSortedDictionary<ObjectKey, NodeObservation?>? _cachedObjects;
    private ImmutableSortedDictionary<NodeName, NodeObservation> _observations = ImmutableSortedDictionary<NodeName, NodeObservation>.Empty;

    public ChangeSignal Changed => _nodes.Changed;

    public ImmutableSortedDictionary<NodeName, NodeObservation>? Snapshot()
    {
        if (!_nodes.HasSynced)
            return null;
        if (!ReferenceEquals(_cachedObjects, _nodes.Objects))
        {
            _cachedObjects = _nodes.Objects;
            _observations = _cachedObjects.Values.OfType<NodeObservation>().ToImmutableSortedDictionary(s => s.Node, s => s);
        }
        return _observations;
    }

    public async Task<bool?> IsDeletedAsync(NodeName node, string objectUid, CancellationToken cancellationToken)
    {
        try
        {
            return (await api.GetAsync(NodeObject.Resource, null, node.Value, cancellationToken)).Metadata.Uid != objectUid;
        }
        catch (KubernetesException e)
        {
            return e.Fault == ApiFault.NotFound ? true : null;
        }
    }

    public async Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedPodCidrsAsync(CancellationToken cancellationToken)
    {
        const int PageSize = 500;
        var reported = ImmutableSortedDictionary.CreateBuilder<Cidr, NodeName>();
        try
        {
            await foreach (var network in api.ListAllAsync(NodeNetworkObject.Resource, ObjectQuery.All, PageSize, cancellationToken))
            {
                if (network.Status is not { PodCIDRs.IsDefault: false } status || NodeName.Validate(network.Metadata.Name!) is not null)
                    continue;
                foreach (var text in status.PodCIDRs)
                {
                    if (Cidr.TryParse(text, CultureInfo.InvariantCulture, out var cidr))
                        reported[cidr] = new NodeName(network.Metadata.Name!);
                }
            }
        }
        catch (KubernetesException e)
        {
            // The pod network also works without the NodeNetwork CRD or access to it.
            if (e.Fault is not (ApiFault.NotFound or ApiFault.Forbidden))
                return null;
        }
        return reported.ToImmutable();
    }

    public void SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent> absent) => _absenceReporter.Absent = absent;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(
                token => [_nodes.RunAsync(token), _absenceReporter.RunAsync(token), _collector.RunAsync(FindOrphans, token)], cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private IEnumerable<(string Name, string? Uid)> FindOrphans() =>
        _absenceReporter.Ownerless.Where(network => _nodes.HasSynced && !_nodes.Objects.ContainsKey(new ObjectKey(null, network.Name)));

    private static NodeObservation? Observe(NodeObject node, ILogger log)
    {
        if (node.Metadata is not { Name: { } name, Uid: { } uid } || NodeName.Validate(name) is not null)
            return null;
        var cidrs = ImmutableArray.CreateBuilder<Cidr>();
        foreach (var text in node.Spec?.PodCIDRs ?? [])
        {
            if (Cidr.TryParse(text, CultureInfo.InvariantCulture, out var cidr))
                cidrs.Add(cidr);
            else
                log.LogWarning("Node {Node}: spec.podCIDRs holds '{Value}', which is not a CIDR", name, text);
        }
        return new NodeObservation(new NodeName(name), uid, cidrs.ToImmutable())
        {
            Addresses = node.IpAddresses(),
            Labels = node.Metadata.Labels,
            IsOutOfService = node.HasTaint(NodeObject.OutOfServiceTaint),
        };
    }
}
