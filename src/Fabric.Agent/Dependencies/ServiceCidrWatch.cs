using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Dependencies;

/// <summary>Adds the ranges of ServiceCIDR objects to those of <c>--service-cidr</c>, and removes them with their objects. Lives on the event loop.</summary>
public sealed class ServiceCidrWatch(
    NodeOptions options, IKubernetesApi api, NodeProjection projection, PodCidrReconciler podCidrs, LocalBlocks entities, WorkQueues queues,
    ILogger<ServiceCidrWatch> log, Func<double> jitter) : IAgentPart, IStatusSource
{
    private static readonly TimeSpan s_conflictInterval = TimeSpan.FromSeconds(10);

    private readonly Informer<ServiceCidrObject, ImmutableArray<Cidr>> _objects =
        new(api, ServiceCidrObject.Resource, ObjectQuery.All, o => o.Ranges(), queues.Time, log, jitter) { IsOptional = true };

    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("service-cidrs") { Applies = "Service CIDRs", MaxBackoff = TimeSpan.FromSeconds(4) });

    private ImmutableArray<string> _conflicts = [];

    public ChangeSignal Changed => _objects.Changed;

    /// <summary>Whether the first list has neither arrived nor failed.</summary>
    public bool IsStarting => _objects is { HasSynced: false, Fault: null };

    /// <summary>The ranges of all objects.</summary>
    public IEnumerable<Cidr> Published => _objects.Objects.Values.SelectMany(ranges => ranges);

    /// <summary>Keeps the ranges of the last run until the API server has answered.</summary>
    public Task LoadAsync(CancellationToken cancellationToken)
    {
        podCidrs.ServiceCidrs = WithOption(projection.State.Bridge.Configured?.ServiceCidrs ?? []);
        return Task.CompletedTask;
    }

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(
        token => [_objects.RunAsync(token), _queue.RunAsync(_ => ReconcileAsync(), token), Changed.SubscribeAsync(_queue.Add, token)], cancellationToken);

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(_conflicts);

    private async ValueTask<WorkResult> ReconcileAsync()
    {
        if (!_objects.HasSynced && _objects.Fault?.Fault != ApiFault.Forbidden)
            return WorkResult.Done;
        var added = Published.Where(range => !options.ServiceCidrs.Any(configured => configured.Contains(range))).ToLookup(FindConflict);
        ImmutableArray<string> conflicts = [.. added.Select(group => group.Key).OfType<string>()];
        foreach (var conflict in conflicts.Except(_conflicts))
            log.LogWarning("a ServiceCIDR is ignored: {Reason}", conflict);
        _conflicts = conflicts;
        var desired = podCidrs.ServiceCidrs = WithOption(added[null]);
        if (projection.State.Bridge.Configured is { } bridge && !(bridge.ServiceCidrs ?? []).SequenceEqual(desired)
            && StoreRequest.FailureOf(await entities.AskAsync(Bridge.Id(bridge.Bridge), new Bridge.Command.SetServiceCidrs(desired))) is { } failure)
            return WorkResult.FailedIf(failure);
        return WorkResult.RequeueAfter(_conflicts.IsEmpty ? null : s_conflictInterval);
    }

    /// <summary>The option's ranges come first. Without the option, no feature treats any range as the Services'.</summary>
    private ImmutableArray<Cidr> WithOption(IEnumerable<Cidr> others)
    {
        var outermost = CidrSets.RemoveNested(options.ServiceCidrs.Concat(others));
        return options.ServiceCidrs.IsEmpty ? [] : [.. options.ServiceCidrs.Select(cidr => outermost.First(wider => wider.Contains(cidr))).Union(outermost)];
    }

    private string? FindConflict(Cidr range)
    {
        var state = projection.State;
        var podNetworks = (state.Bridge.Configured?.ClusterCidrs ?? podCidrs.ClusterCidrs).Where(range.Overlaps).Select(cidr => $"the pod network {cidr}");
        var nodes = state.Tunnels.Values.SelectMany(peer => peer.Vteps).Concat(state.Bridge.Configured?.Vteps ?? []).Where(range.Contains);
        var name = _objects.Objects.First(entry => entry.Value.Contains(range)).Key;
        return podNetworks.Concat(nodes.Select(address => $"the node address {address}")).FirstOrDefault() is { } other
            ? $"ServiceCIDR {name}: {range} overlaps {other}, so this node does not route it: delete it and its Services, and choose another range"
            : null;
    }
}
