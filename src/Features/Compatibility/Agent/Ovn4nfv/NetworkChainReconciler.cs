using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// Applies ovn4nfv's service chains (NetworkChaining objects) on this node: which pods forward packets on its networks (transit pods), and the routes of its
/// own pods.
/// </summary>
/// <remarks>
/// Lives on the event loop. The configuration is journalled, so a node that starts without the API server forwards as before. A user who can annotate a pod
/// could claim another pod's address for it. So this node trusts the API server's data about its own pods only if the journal agrees.
/// </remarks>
public sealed class NetworkChainReconciler(IKubernetesApi api, KnownPods pods, NodeName node, NodeProjection projection, IEntityHost host, ChainRoutes routes,
    Func<CniSettings> settings, WorkQueues queues, ILogger<NetworkChainReconciler> log) : IAgentPart
{
    /// <summary>How soon a deleted route is restored.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(10);

    private readonly ChainWatcher _chains = new(api, queues.Time);
    private readonly Informer<NamespaceObject, NamespaceObject> _namespaces = new(
        api, NamespaceObject.Resource, ObjectQuery.All, o => o, queues.Time, NullLogger.Instance) { ListsFromCache = true };

    private readonly Ovn4nfvWrites _writes = new(Ovn4nfvKind.All.Single(k => !k.IsNetwork), node, queues.Time);
    private readonly ObjectWriter _events = new(api, queues, "events", "the Event for a NetworkChaining can't be written", log);
    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("network-chains") { Applies = "service chains" });
    private readonly Dictionary<AttachmentId, string> _routeErrors = [];

    /// <summary>Watches the objects until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var (networks, ports) = (projection.State.Networks, projection.State.Ports);
        void WakeIfChanged()
        {
            if (!ReferenceEquals(networks, projection.State.Networks) || !ReferenceEquals(ports, projection.State.Ports))
                _queue.Add();
        }
        projection.Changed += WakeIfChanged;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                _chains.RunAsync(token), WatchNamespacesAsync(token), _chains.Changed.SubscribeAsync(_queue.Add, token),
                _namespaces.Changed.SubscribeAsync(_queue.Add, token), pods.CacheChanged.SubscribeAsync(_queue.Add, token),
                _events.RunAsync(token), _queue.RunAsync(ReconcileAsync, token),
            ], cancellationToken);
        }
        finally
        {
            projection.Changed -= WakeIfChanged;
        }

        async ValueTask<WorkResult> ReconcileAsync(CancellationToken stopping)
        {
            (networks, ports) = (projection.State.Networks, projection.State.Ports);
            var chains = _chains.Snapshot();
            // Keep the current state while the API server is unavailable.
            if (chains is { } known && (_namespaces.HasSynced || !known.Any(SelectsPods)))
                await JournalAsync(known);
            await SetRoutesAsync(stopping);
            var isInUse = chains is { IsEmpty: false } || networks.Values.Any(n => n.Transits is { IsEmpty: false })
                || ports.Values.Any(p => p.Request?.Chains is not null);
            return WorkResult.RequeueAfter(isInUse ? PollInterval : null);
        }
    }

    /// <summary>Watches namespaces, for their labels, only once an end of a chain has a podSelector. Few clusters have one.</summary>
    private async Task WatchNamespacesAsync(CancellationToken cancellationToken)
    {
        await _chains.Changed.UntilAsync(() => _chains.Snapshot()?.Any(SelectsPods) == true, cancellationToken);
        await _namespaces.RunAsync(cancellationToken);
    }

    private static bool SelectsPods((Ovn4nfvObject Object, NetworkChain? Chain, ChainPlan? Plan, string? Fault) chain) =>
        chain.Chain is { } spec && spec.Left.Concat(spec.Right).Any(e => e.PodSelector is not null);

    private async Task JournalAsync(ImmutableArray<(Ovn4nfvObject Object, NetworkChain? Chain, ChainPlan? Plan, string? Fault)> chains)
    {
        var transits = new List<(NetworkName Network, TransitPod Transit, ObjectRef Object)>();
        var configs = new Dictionary<AttachmentId, (ServiceChainConfig Config, ObjectRef Object)>();
        foreach (var (stored, chain, plan, _) in chains)
        {
            if (plan is null)
                continue;
            var cause = new ObjectRef("NetworkChaining", stored.Metadata.Namespace!, stored.Metadata.Name!, stored.Metadata.Uid!,
                stored.Metadata.ResourceVersion!);
            transits.AddRange(plan.Transits().Where(t => t.Transit.Node != node || PortOf(t.Network, t.Transit) is not null)
                .Select(t => (t.Network, t.Transit, cause)));
            for (var i = 0; i < plan.Hops.Length; i++)
            {
                var hopRoutes = plan.RoutesOf(i);
                foreach (var network in plan.Networks[i].Concat(plan.Networks[i + 1]).Where(_ => plan.Hops[i].Node == node))
                {
                    AddConfig(PortsOf(plan.Hops[i].Namespace, plan.Hops[i].Name, network.Name),
                        new ServiceChainConfig([.. hopRoutes[network.Name]], Forwards: true), cause);
                }
            }
            string[] missing =
            [
                .. plan.Transits().Select(t => WrongNetworkError(t.Network, t.Transit)).OfType<string>(),
                .. AddEndPods(plan, chain!.Left, isLeft: true, cause), .. AddEndPods(plan, chain.Right, isLeft: false, cause),
            ];
            if (missing.Length > 0)
                _events.Set(_writes.Warning(stored, "PodNotOnNetwork", $"node {node}: {string.Join("; ", missing)}"));
        }
        _events.Prune();
        foreach (var joined in projection.State.Networks.Values.ToArray())
        {
            var desired = transits.Where(t => t.Network == joined.Network).OrderBy(t => t.Transit.Address).ToArray();
            if (!(joined.Transits ?? []).SequenceEqual(desired.Select(t => t.Transit)))
            {
                await host.AskAsync(NodeNetworks.Id(node), new NodeNetworks.Command.SetTransits(joined.Network, [.. desired.Select(t => t.Transit)]),
                    new AskContext(CorrelationId.None, AskTimeout, null, desired.FirstOrDefault().Object));
            }
        }
        foreach (var (attachment, port) in projection.State.Ports.Where(p => p.Value.Stage == PortStage.Ready).ToArray())
        {
            var (config, cause) = configs.GetValueOrDefault(attachment, (ServiceChainConfig.None, null!));
            if ((port.Request!.Chains ?? ServiceChainConfig.None) != config)
            {
                await host.AskAsync(Port.Id(attachment), new Port.Command.SetChainConfig(port.Attempt, config),
                    new AskContext(CorrelationId.None, AskTimeout, null, cause));
            }
        }

        IEnumerable<string> AddEndPods(ChainPlan plan, ImmutableArray<ChainEnd> ends, bool isLeft, ObjectRef cause)
        {
            var networks = plan.Networks[isLeft ? 0 : ^1];
            foreach (var pod in (pods.All ?? []).Where(p => p is { HasPodNetwork: true, PolicyInfo: not null } && ends.Any(e => SelectsPod(e, p.PolicyInfo))))
            {
                if (networks.FirstOrDefault(n => PortsOf(pod.Namespace, pod.Name, n.Name).Any()) is { } attached)
                    AddConfig(
                        PortsOf(pod.Namespace, pod.Name, attached.Name), new ServiceChainConfig(plan.EntryRoutes(attached, isLeft), Forwards: false), cause);
                else
                    yield return $"pod {pod.Namespace}/{pod.Name} can't use the chain without an interface on {string.Join(" or ", networks.Select(n => n.Name))}";
            }
        }

        void AddConfig(IEnumerable<AttachmentId> attachments, ServiceChainConfig config, ObjectRef cause)
        {
            foreach (var attachment in attachments)
            {
                var (other, first) = configs.GetValueOrDefault(attachment, (ServiceChainConfig.None, cause));
                configs[attachment] =
                    (new ServiceChainConfig([.. other.Routes.Union(config.Routes).OrderBy(r => r.Destination)], other.Forwards || config.Forwards), first);
            }
        }
    }

    private bool SelectsPod(ChainEnd end, PodInfo pod) => end.PodSelector?.Matches(pod.Labels) == true
        && (end.NamespaceSelector is null
            || end.NamespaceSelector.Matches(_namespaces.Objects.GetValueOrDefault(new ObjectKey(null, pod.Namespace))?.Metadata.Labels));

    private IEnumerable<AttachmentId> PortsOf(string ns, string name, NetworkName network) => projection.State.Ports
        .Where(p => p.Value is { Stage: PortStage.Ready, Request: { Pod: { } pod, Virtual: { } attached } }
            && attached.Network == network && (pod.Namespace, pod.Name) == (ns, name))
        .Select(p => p.Key);

    /// <summary>The local port that exactly matches the API server's data about the pod.</summary>
    private PortState? PortOf(NetworkName network, TransitPod transit) => projection.State.Ports.Values.FirstOrDefault(
        p => p is { Stage: PortStage.Ready, Request: { Pod: { } pod, Virtual: { } attached } } && attached.Network == network && pod.ToString() == transit.Pod
            && p.Request.Mac == transit.Mac && p.Addresses.Any(a => a.Address == transit.Address));

    /// <summary>A message if a local pod has the address on a different network than the chain's; otherwise null.</summary>
    private string? WrongNetworkError(NetworkName network, TransitPod transit) => projection.State.Ports.Values.FirstOrDefault(
        p => p is { Stage: PortStage.Ready, Request: { Pod: { } pod, Virtual: { } attached } } && attached.Network != network && pod.ToString() == transit.Pod
            && p.Request.Mac == transit.Mac && p.Addresses.Any(a => a.Address == transit.Address)) is { Request.Virtual: { } actual }
        ? $"pod {transit.Pod} has {transit.Address} on network {actual.Network}, not on {network}" : null;

    private async Task SetRoutesAsync(CancellationToken cancellationToken)
    {
        var chainedPods = projection.State.Ports.Where(p => p.Value is { Stage: PortStage.Ready, IsOrphaned: false, Request.Chains: not null })
            .GroupBy(p => p.Key.Container).ToArray();
        foreach (var gone in _routeErrors.Keys.Where(a => !projection.State.Ports.ContainsKey(a)).ToArray())
            _routeErrors.Remove(gone);
        foreach (var pod in chainedPods)
        {
            var (first, request) = (pod.First().Key, pod.First().Value.Request!);
            var (interfaces, bypassCidrs) = (pod.ToImmutableSortedDictionary(p => p.Key.IfName, p => p.Value.Request!.Chains!), settings().ClusterDestinations);
            var error = await Task.Run(() => routes.Apply(request.Sandbox, interfaces, bypassCidrs), cancellationToken);
            if (error is null)
                _routeErrors.Remove(first);
            else if (_routeErrors.GetValueOrDefault(first) != error)
                log.LogWarning("the chain routes of pod {Pod} can't be configured; retrying: {Reason}", request.Pod, _routeErrors[first] = error);
        }
    }
}
