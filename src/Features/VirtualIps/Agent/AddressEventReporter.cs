using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Reports on a Service which node announces its addresses, or why none does, with one Event for each change.</summary>
/// <remarks>All agents have the same state, so only the leader reports it. An instance runs on its event loop, for one term.</remarks>
/// <param name="readState">The owner and the announcing node of each address; null until they have been read.</param>
/// <param name="changes">Raised when that state may have changed.</param>
internal sealed class AddressEventReporter(IKubernetesApi api, NodeName node,
    Func<(ClusterAddresses.State? Addresses, AddressAssignments.State? Assignments)> readState,
    ChangeSignal changes, WorkQueues queues, ILogger<AddressEventReporter> log)
{
    public const string AssignedReason = "FabricAddressPlaced";

    public const string UnannouncedReason = "FabricAddressUnanswered";

    /// <summary>A pass reads all addresses, so the changes of this time share one.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromSeconds(2);

    /// <summary>The pause between Events. A failed node may have announced a thousand Services, and the API server is busy then.</summary>
    private static readonly TimeSpan EventSpacing = TimeSpan.FromMilliseconds(100);

    /// <summary>Older changes were reported by an earlier leader, and their Events may have expired since.</summary>
    private static readonly TimeSpan MaxChangeAge = TimeSpan.FromMinutes(10);

    /// <summary>The delay before an unannounced address is reported. A new Service needs a moment for its endpoints.</summary>
    private static readonly TimeSpan UnannouncedGrace = TimeSpan.FromSeconds(5);

    // By owner uid: the time of the latest change that has been reported.
    private readonly Dictionary<string, DateTimeOffset> _reported = new(StringComparer.Ordinal);
    private readonly TimeProvider _time = queues.Time;

    // No ObjectWriter, because these Events are paced.
    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("events") { Problem = "Events about announcing nodes can't be written, and are tried again" }, log);

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(
        token => [_queue.RunAsync(ReportAsync, token), changes.SubscribeAsync(() => _queue.AddAfter(BatchDelay), token)], cancellationToken);

    private async ValueTask<WorkResult> ReportAsync(CancellationToken cancellationToken)
    {
        if (readState() is not ({ } addresses, { } assignments))
            return WorkResult.Done;
        var result = WorkResult.Done;
        // Other kinds of owners report their nodes in their own way.
        var services = addresses.Allocations.SelectMany(h => h.Value.Select(u => (Owner: u.Owner, Address: h.Key)))
            .Where(h => h.Owner.Kind == ServiceObject.Resource.Kind).ToLookup(h => h.Owner, h => h.Address);
        foreach (var gone in _reported.Keys.Except(services.Select(s => s.Key.Uid), StringComparer.Ordinal).ToList())
            _reported.Remove(gone);
        foreach (var service in services)
        {
            var since = _reported.GetValueOrDefault(service.Key.Uid, _time.GetUtcNow() - MaxChangeAge);
            ImmutableArray<(IpAddress Address, AddressAssignments.Assignment Assignment)> changed =
                [.. service.Where(assignments.ByAddress.ContainsKey).Select(a => (a, assignments.ByAddress[a])).Where(p => p.Item2.Since > since)];
            if (changed.IsEmpty)
                continue;
            if (changed.Any(p => p.Assignment.Node is null && _time.GetUtcNow() - p.Assignment.Since < UnannouncedGrace))
            {
                result = WorkResult.RequeueAfter(BatchDelay);
                continue;
            }
            if (await WriteAsync(service.Key, changed, cancellationToken) is { } failure)
                return failure.ToWorkResult();
            _reported[service.Key.Uid] = changed.Max(p => p.Assignment.Since);
            await Task.Delay(EventSpacing, _time, cancellationToken);
        }
        return result;
    }

    /// <returns>A failure that is worth a retry, or null.</returns>
    private async Task<KubernetesException?> WriteAsync(
        AddressOwner service, ImmutableArray<(IpAddress Address, AddressAssignments.Assignment Assignment)> changed, CancellationToken cancellationToken)
    {
        var text = string.Join("; ", changed.GroupBy(c => (c.Assignment.Node, c.Assignment.Reason)).Select(group =>
            $"{(group.Key.Node is { } at ? $"node {at}" : "no node")} announces {string.Join(", ", group.Select(c => c.Address))}: {group.Key.Reason}"));
        var (type, reason) = changed.Any(c => c.Assignment.Node is null) ? ("Warning", UnannouncedReason) : ("Normal", AssignedReason);
        var changeId = changed.Max(c => c.Assignment.Since).ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        try
        {
            await DeduplicatedEvent.WriteAsync(api, node,
                new InvolvedObject(ServiceObject.Resource.ApiVersion, service.Kind, service.Name, service.Namespace, service.Uid),
                new EventText(type, reason, text, changeId), _time.GetUtcNow(), cancellationToken);
        }
        catch (KubernetesException e) when (!e.IsTransient)
        {
            // Its namespace is being deleted, or this agent may not write Events.
            log.LogWarning("the Event about the announcing node of {Service} could not be written: {Reason}", service, e.Message);
        }
        catch (KubernetesException e)
        {
            return e;
        }
        return null;
    }
}
