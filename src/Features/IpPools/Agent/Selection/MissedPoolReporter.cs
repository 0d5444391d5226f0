using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Reports an Event for each pod that a PodIPPool selects, but that got its address elsewhere. Lives on the event loop.</summary>
internal sealed class MissedPoolReporter(
    PoolSelector selector, PoolWatch poolWatch, KubernetesLink kubernetes, KnownNamespaces namespaces, NodeProjection projection) : IAgentPart
{
    public const string PoolIgnored = "FabricPoolIgnored";

    private const int MaxPods = 256;

    /// <summary>The last pods that got an address of the node's pod CIDR.</summary>
    private readonly List<PodRef> _recent = [];

    /// <summary>The recent pods that were attached before their Pod or a pool had been read from the API.</summary>
    private readonly HashSet<PodRef> _unchecked = [];

    private string?[] _knownPoolUids = [];

    /// <summary>Called for each pod that gets addresses.</summary>
    /// <param name="pool">Null for the node's pod CIDR.</param>
    public void Check(PodRef pod, IpPool? pool)
    {
        if (pool is null)
            Remember(pod);
        foreach (var observed in poolWatch.Objects.Values)
        {
            if (observed is { Rejection: { } reason, Selection: { AutoAssign: true, Overflow: false } selection } && observed.Name != pool?.Name
                && !(selection.Priority < pool?.Selection.Priority) && selector.LabelsOf(pod).Match(selection) == true)
                kubernetes.Report(pod, PoolIgnored,
                    $"PodIPPool {observed.Name} selects this pod, but is not in effect: {reason}. Correct the pool, and then delete the pod");
        }
    }

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(
        token => [.. new[] { poolWatch.Changed, kubernetes.Pods.CacheChanged, namespaces.Changed }.Select(signal => signal.SubscribeAsync(Recheck, token))],
        cancellationToken);

    private void Remember(PodRef pod)
    {
        if (!_recent.Remove(pod) && _recent.Count == MaxPods)
        {
            _unchecked.Remove(_recent[0]);
            _recent.RemoveAt(0);
        }
        _recent.Add(pod);
        if (!poolWatch.IsCurrent || kubernetes.FindPod(pod) is null)
            _unchecked.Add(pod);
    }

    private void Recheck()
    {
        if (!poolWatch.IsCurrent)
            return;
        // The watch of the pools may lag behind that of the pods.
        var pools = poolWatch.Objects.Values.Select(pool => pool.Object.Metadata).ToList();
        if (pools.ExceptBy(_knownPoolUids, pool => pool.Uid).Min(pool => pool.CreationTimestamp) is { } created)
            _unchecked.UnionWith(_recent.Where(pod => kubernetes.FindPod(pod)?.PolicyInfo?.Precedence.StartedAt >= created));
        _knownPoolUids = [.. pools.Select(pool => pool.Uid)];
        _unchecked.RemoveWhere(TryRecheck);
    }

    private bool TryRecheck(PodRef pod)
    {
        if (kubernetes.FindPod(pod) is not { } summary)
            return false;
        var labels = selector.LabelsOf(pod);
        var isSelected = poolWatch.Objects.Values.Select(o => o.Selection is { AutoAssign: true, Overflow: false } selection ? labels.Match(selection) : false)
            .Aggregate((bool?)PoolSelector.RequestsPool(summary), (any, match) => any | match);
        if (isSelected == true && projection.State.Ports.Values.Any(port => port.Request?.Pod == pod))
            kubernetes.Report(pod, PoolIgnored, "this pod did not get its PodIPPool, because its node saw the pod or the pool too late: delete the pod");
        return isSelected is not null;
    }
}
