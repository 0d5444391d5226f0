using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Keeps the Node's resources in sync with the Open vSwitch bridges. It writes as soon as either changes.</summary>
/// <remarks>
/// Existing values are not rewritten. A resource that another component removes is restored immediately the first few times, and then with increasing
/// backoff. Stopping leaves the resources unchanged. Created and used on the event loop.
/// </remarks>
/// <param name="observed">The Node as last seen; null while it has not been seen, or does not exist.</param>
/// <param name="bridges">The bridges' names; null while they are unknown, in which case nothing is written.</param>
public sealed class BridgeMarker(
    IKubernetesApi api, NodeName node, BridgeResources resources, Func<NodeObject?> observed, Func<ImmutableSortedSet<string>?> bridges,
    WorkQueues queues, ILogger<BridgeMarker> log)
{
    /// <summary>The number of external changes that are reverted immediately.</summary>
    private const int MaxImmediateRepairs = 3;

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    /// <summary>After this time without external changes, repairs are immediate again.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromMinutes(5);

    private static readonly Backoff s_repairBackoff = new(MaxBackoff);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("bridge-resources")
    {
        Problem = $"the bridges can't be published as resources of node {node}; retrying", MaxBackoff = MaxBackoff,
    }, log);

    private readonly HashSet<string> _invalidNames = new(StringComparer.Ordinal);
    private ImmutableSortedSet<string>? _publishedBridges;
    private (NodeObject Before, NodeObject After)? _written;
    private TimeSpan _lastRepair;
    private int _repairs;

    /// <summary>To be called on the loop when the Node or the bridges have changed.</summary>
    public void Wake() => _queue.Add();

    /// <summary>Removes all bridges from a Node's resources, when Fabric is removed from a host.</summary>
    /// <exception cref="KubernetesException">The resources may still be there.</exception>
    public static async Task RemoveAllAsync(IKubernetesApi api, NodeName node, BridgeResources resources, CancellationToken cancellationToken)
    {
        var current = await api.GetAsync(NodeObject.Resource, null, node.Value, cancellationToken);
        if (resources.Difference(current, []) is { IsEmpty: false } difference)
            await api.PatchAsync(NodeObject.Resource, null, node.Value, BridgeCapacity.PatchOf(difference), "status", cancellationToken);
    }

    /// <summary>Keeps the resources in sync until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(ReconcileAsync, cancellationToken);

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        if (Difference() is not { IsEmpty: false } difference)
            return WorkResult.Done;
        return TimeUntilNextWrite() is { } wait ? WorkResult.RequeueAfter(wait) : await WriteAsync(difference, cancellationToken);
    }

    private ImmutableSortedDictionary<string, string?>? Difference()
    {
        if (observed() is not { } current || bridges() is not { } names)
            return null;
        foreach (var name in names.Where(n => !BridgeCapacity.IsValidResourceName(n)))
        {
            if (_invalidNames.Add(name))
                log.LogWarning("bridge {Bridge} is not published as a node resource: its name is not a valid resource name; rename it if pods need it", name);
        }
        // The watch may not have delivered the last write yet.
        return resources.Difference(_written is { } last && ReferenceEquals(current, last.Before) ? last.After : current, names);
    }

    /// <returns>The time until the next write is due; null if that is now.</returns>
    private TimeSpan? TimeUntilNextWrite()
    {
        var elapsed = Now() - _lastRepair;
        if (!IsRepair() || elapsed >= QuietPeriod || _repairs < MaxImmediateRepairs)
            return null;
        return s_repairBackoff.Delay(_repairs - MaxImmediateRepairs + 1) - elapsed is { Ticks: > 0 } remaining ? remaining : null;
    }

    /// <summary>Whether the resources were changed externally, which is the case if the bridges have not changed since the last write.</summary>
    private bool IsRepair() => _publishedBridges is { } before && before.SetEquals(bridges()!);

    private async Task<WorkResult> WriteAsync(ImmutableSortedDictionary<string, string?> difference, CancellationToken cancellationToken)
    {
        var current = observed()!;
        var names = bridges()!;
        if (IsRepair())
        {
            _repairs = Now() - _lastRepair < QuietPeriod ? _repairs + 1 : 1;
            _lastRepair = Now();
        }
        try
        {
            var after = await api.PatchAsync(
                NodeObject.Resource, null, node.Value, BridgeCapacity.PatchOf(difference), "status", cancellationToken);
            _written = (current, after);
            _publishedBridges = names;
            log.LogInformation("updated the resources of node {Node}: {Changes}",
                node, string.Join(", ", difference.Select(d => $"{d.Key} {(d.Value is { } v ? $"= {v}" : "removed")}")));
            return WorkResult.RequeueAfter(TimeSpan.Zero);
        }
        catch (KubernetesException e)
        {
            return e.ToWorkResult();
        }
    }

    private TimeSpan Now() => queues.Time.GetElapsedTime(0);
}
