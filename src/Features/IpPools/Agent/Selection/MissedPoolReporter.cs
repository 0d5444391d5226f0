using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Finds this node's pods that have other addresses than their pool or claim gives, whatever the reason. Lives on the event loop.</summary>
/// <remarks>Each of them gets an Event, and the leader gets their number for the pool's status.</remarks>
internal sealed class MissedPoolReporter(
    PoolSelector selector, PoolWatch poolWatch, AllocationFollower cluster, RouteRecorder routes, ClusterLink link, KubernetesLink kubernetes,
    KnownNamespaces namespaces, NodeProjection projection, TimeProvider time) : IAgentPart
{
    public const string PoolIgnored = "FabricPoolIgnored";

    private const string CounterPrefix = "pods-outside-ip-pool/";

    /// <summary>Keeps the node's lease small.</summary>
    private const int MaxCounters = 32;

    /// <summary>Lets the changes of a rollout share a pass and a write of the lease.</summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _wake = new();
    private Dictionary<PodRef, Finding> _reported = [];

    public static string CounterOf(string pool) => CounterPrefix + pool;

    /// <summary>Called when a pod was attached.</summary>
    public void Wake() => _wake.Raise();

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        .. new[] { poolWatch.Changed, routes.Changed, kubernetes.Pods.CacheChanged, kubernetes.OwnNode.Changed, namespaces.Changed }
            .Select(signal => signal.SubscribeAsync(Wake, token)),
        CheckLoopAsync(token),
    ], cancellationToken);

    private async Task CheckLoopAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.NextAsync(cancellationToken);
            await Task.Delay(s_delay, time, cancellationToken);
            if (poolWatch.IsCurrent && routes.HasSynced && kubernetes.Pods.All is not null)
                Check();
        }
    }

    private void Check()
    {
        var findings = new Dictionary<PodRef, Finding>();
        foreach (var port in projection.State.Ports.Values)
        {
            if (port is { IsDesired: true, IsOrphaned: false, Stage: PortStage.Ready, Request: { Virtual: null, UserBridge: null, Pod: { } pod } request }
                && request.Attachment.IfName.Value == PodAnnotations.PrimaryInterface && kubernetes.Pods.FindActive(pod) is { } summary
                && (selector.HasPools || summary.RequestsPool) && Examine(pod, summary, [.. port.Addresses.Select(a => a.Address)]) is { } finding)
                findings[pod] = finding;
        }
        foreach (var (pod, finding) in findings.Where(entry => _reported.GetValueOrDefault(entry.Key) != entry.Value))
            kubernetes.Report(pod, PoolIgnored, finding.Message);
        _reported = findings;
        var counts = findings.Values.Select(finding => finding.Pool).OfType<string>().CountBy(CounterOf, StringComparer.Ordinal);
        link.Counters = link.Counters.RemoveRange(link.Counters.Keys.Where(name => name.StartsWith(CounterPrefix, StringComparison.Ordinal)))
            .AddRange(counts.OrderByDescending(count => count.Value).Take(MaxCounters));
    }

    private Finding? Examine(PodRef pod, PodSummary summary, ImmutableArray<IpAddress> addresses)
    {
        var actual = string.Join(", ", addresses);
        if (cluster.State?.Claims.GetValueOrDefault(summary.ClaimKey) is { } claim && (summary.UsesClaim || claim.Binding?.Pod == pod))
        {
            return claim.Addresses.Any(addresses.Contains) ? null : new Finding(claim.Pool,
                $"this pod has {actual}, because it started before PodIPClaim {summary.ClaimKey} had {string.Join(", ", claim.Addresses)}: delete the pod");
        }
        var own = selector.Pools.FirstOrDefault(pool => addresses.Any(address => pool.SubnetOf(address) is not null));
        return selector.Choose(pod, summary.RequestedPool) switch
        {
            PoolChoice.Undecided => _reported.GetValueOrDefault(pod),
            PoolChoice.Chosen { Pool.Name: var name } when name != own?.Name => new Finding(name,
                $"this pod did not get its PodIPPool {name}, because it got {actual} before that pool applied to it: delete the pod"),
            _ when summary.RequestsPool => own is not null ? null : new Finding(null,
                $"this pod did not get its PodIPPool or PodIPClaim, because it got {actual} before its annotation was read: delete the pod"),
            _ => FindIneffectivePool(pod, own),
        };
    }

    /// <summary>Finds a pool that the pod would have instead of its own, if that pool were in effect.</summary>
    private Finding? FindIneffectivePool(PodRef pod, IpPool? own) => poolWatch.Objects.Values
        .Where(observed => observed.Selection is { AutoAssign: true, Overflow: false } selection && observed.Name != own?.Name
            && !(selection.Priority < own?.Selection.Priority) && selector.LabelsOf(pod).Match(selection) == true)
        .Select(observed => observed switch
        {
            { IsClosed: true } when own is null => $"PodIPPool {observed.Name} selects this pod, but is being deleted, and takes no new pods",
            { IsDeleting: false, Rejection: { } reason } =>
                $"PodIPPool {observed.Name} selects this pod, but is not in effect: {reason}. Correct the pool, and then delete the pod",
            _ => null,
        })
        .OfType<string>().Select(message => new Finding(null, message)).FirstOrDefault();

    /// <param name="Pool">The pool in effect that the pod is outside of.</param>
    private sealed record Finding(string? Pool, string Message);
}
