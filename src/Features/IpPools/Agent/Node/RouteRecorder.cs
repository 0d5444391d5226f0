using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Journals the cluster's PodIPPools and their routes, from which this node's flows are derived. Lives on the event loop.</summary>
internal sealed class RouteRecorder(
    AllocationFollower cluster, NodeProjection projection, IEntityHost host, LocalBlocks blocks, KnownNamespaces namespaces, WorkQueues queues)
    : IAgentPart
{
    private const int MaxRoutesPerEvent = 500;
    private static readonly TimeSpan s_retryDelay = TimeSpan.FromMilliseconds(500);

    private readonly WorkQueue _queue =
        queues.Create(new("ip-pool-routes") { Applies = "the routes of IP pools", MinBackoff = s_retryDelay, MaxBackoff = 4 * s_retryDelay });

    private readonly SliceWriter<IpPoolState, IpPoolsChanged> _journal =
        new(host, projection, IpPoolsChanged.Stream(cluster.Self.Node), (e, source, number) => e with { Source = source, SequenceNr = number });

    /// <summary>The cluster's state that the journal has; null if that is not certain.</summary>
    private Allocations? _recorded;

    /// <summary>The <see cref="AllocationFollower.Version"/> that the node's state has reached; null before the stream is read.</summary>
    public long? Version { get; private set; }

    public ChangeSignal Changed { get; } = new();

    public bool HasSynced => Version is not null;

    /// <summary>Why the node's state lags; null if it does not.</summary>
    public string? Fault { get; private set; }

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(
        token => [cluster.Changed.SubscribeAsync(_queue.Add, token), _queue.RunAsync(_ => RecordAsync(), token)], cancellationToken);

    private async ValueTask<WorkResult> RecordAsync()
    {
        var (state, version, claims, before) = (cluster.State, cluster.Version, cluster.TakeChangedClaims(), _recorded);
        string? writeFault = null;
        if (state is not null)
        {
            writeFault = await _journal.WriteAsync(current => before is null || claims is null
                ? Difference(current, state, current.Routes, state.Routes())
                : Difference(current, state,
                    RoutesOf(before, claims).Select(route => current.Prefixes.All.GetValueOrDefault(route.Route.Prefix)).OfType<RoutedPrefix>(),
                    RoutesOf(state, claims)));
            _recorded = writeFault is null ? state : null;
            Fault = writeFault ?? await ConfigureBridgeAsync();
            Version = Fault is null ? version : Version;
            Changed.Raise();
        }
        if (!_journal.State.Pools.IsEmpty)
            namespaces.Start();
        // A node that waits for its pod CIDR does not lag.
        return Fault is not null && writeFault is null && projection.State.Bridge.Configured is null
            ? WorkResult.RequeueAfter(s_retryDelay)
            : WorkResult.FailedIf(Fault);
    }

    private static IEnumerable<(RoutedPrefix Route, string NodeUid)> RoutesOf(Allocations state, IEnumerable<string> claims) =>
        claims.Order(StringComparer.Ordinal).SelectMany(key => state.Claims.GetValueOrDefault(key)?.Routes(key) ?? []);

    /// <param name="recorded">The journal's routes that may have changed.</param>
    /// <param name="desired">The cluster's routes that take their place.</param>
    private IEnumerable<IpPoolsChanged> Difference(
        IpPoolState current, Allocations state, IEnumerable<RoutedPrefix> recorded, IEnumerable<(RoutedPrefix Route, string NodeUid)> desired)
    {
        // Skip the routes of an earlier host that had this node's name.
        var routes = desired.Where(entry => entry.Route.Node != cluster.Self.Node || entry.NodeUid == cluster.Self.Uid)
            .ToDictionary(entry => entry.Route.Prefix, entry => entry.Route);
        var withdrawn = new List<RoutedPrefix>();
        foreach (var route in recorded)
        {
            if (routes.GetValueOrDefault(route.Prefix) == route)
                routes.Remove(route.Prefix);
            else
                withdrawn.Add(route);
        }
        var pools = new IpPoolsChanged(
            [.. state.Pools.Values.Except(current.Pools)], [.. current.Pools.Select(pool => pool.Name).Except(state.Pools.Keys)], [], []);
        return
        [
            .. withdrawn.Chunk(MaxRoutesPerEvent).Select(part => new IpPoolsChanged([], [], [], [.. part])),
            .. pools.Pools.IsEmpty && pools.RemovedPools.IsEmpty ? [] : new[] { pools },
            .. routes.Values.OrderBy(route => route.Prefix).Chunk(MaxRoutesPerEvent).Select(part => new IpPoolsChanged([], [], [.. part], [])),
        ];
    }

    /// <summary>Makes the pools' subnets cluster CIDRs, so that every feature treats their addresses as pods'.</summary>
    private async Task<string?> ConfigureBridgeAsync()
    {
        ImmutableArray<Cidr> subnets = [.. _journal.State.Pools.SelectMany(pool => pool.Subnets).Select(subnet => subnet.Cidr).Order()];
        var bridge = projection.State.Bridge.Configured;
        if (subnets.IsEmpty && bridge?.RoutedCidrs is null)
            return null;
        return bridge is null ? "this node has no pod CIDR yet"
            : StoreRequest.FailureOf(await blocks.AskAsync(Bridge.Id(bridge.Bridge), new Bridge.Command.SetRoutedCidrs(subnets), cluster.CauseOf()));
    }
}
