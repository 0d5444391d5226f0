using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Announces virtual IPs from this node by each registered protocol. A protocol that fails does not delay the others.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class VirtualIpSpeaker(NodeName self, IAddressAssignments assignments, IEnumerable<IVirtualIpAnnouncer> announcers, AddressWatch watch,
    WorkQueues queues, ILoggerFactory loggers) : IAgentPart, IStatusSource, IMetricSource
{
    private readonly ImmutableArray<VirtualIpReconciler> _reconcilers =
        [.. announcers.Select(announcer => new VirtualIpReconciler(self, assignments, announcer, watch, queues, loggers.CreateLogger<VirtualIpReconciler>()))];

    // Metrics read it off the event loop.
    private volatile AddressAssignments.State? _lastState;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        watch.Changed += Wake;
        await TaskGroup.RunAsync(token => [watch.RunAsync(token), FollowAsync(token), .. _reconcilers.Select(r => r.RunAsync(token))], cancellationToken);
    }

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions([.. _reconcilers.Select(r => r.Fault)]);

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        metrics.Set("fabric_addresses_answered", "Virtual IPs that this node announces.", _reconcilers.SelectMany(r => r.Announced).Distinct().Count());
        metrics.Set("fabric_addresses_unanswered", "Allocated virtual IPs that no node announces.",
            _lastState?.ByAddress.Values.Count(p => p.Node is null) ?? 0);
        return Task.CompletedTask;
    }

    private void Wake()
    {
        foreach (var reconciler in _reconcilers)
            reconciler.Wake();
    }

    private Task FollowAsync(CancellationToken cancellationToken) => assignments.Changes.SubscribeAsync(() =>
    {
        if (!ReferenceEquals(assignments.State, _lastState))
            Wake();
        _lastState = assignments.State;
    }, cancellationToken);
}
