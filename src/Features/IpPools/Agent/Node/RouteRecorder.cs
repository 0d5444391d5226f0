using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Journals the cluster's PodIPPools and their routes, from which this node's flows are derived. Lives on the event loop.</summary>
internal sealed class RouteRecorder(
    AllocationFollower cluster, NodeProjection projection, IEntityHost host, LocalBlocks blocks, KnownNamespaces namespaces, TimeProvider time)
    : IAgentPart
{
    private const int MaxRoutesPerEvent = 500;
    private static readonly TimeSpan s_retryDelay = TimeSpan.FromMilliseconds(500);

    private readonly SliceWriter<IpPoolState, IpPoolsChanged> _journal =
        new(host, projection, IpPoolsChanged.Stream(cluster.Self.Node), (e, source, number) => e with { Source = source, SequenceNr = number });

    /// <summary>The <see cref="AllocationFollower.Version"/> that the node's state has reached; null before the stream is read.</summary>
    public long? Version { get; private set; }

    public ChangeSignal Changed { get; } = new();

    public bool HasSynced => Version is not null;

    /// <summary>Why the node's state lags; null if it does not.</summary>
    public string? Fault { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (changeCount, state, version) = (cluster.Changed.Count, cluster.State, cluster.Version);
            if (state is not null)
            {
                Fault = await _journal.WriteAsync(current => Difference(current, state, cluster.Self)) ?? await ConfigureBridgeAsync();
                Version = Fault is null ? version : Version;
                Changed.Raise();
            }
            if (!_journal.State.Pools.IsEmpty)
                namespaces.Start();
            await cluster.Changed.WaitAsync(changeCount, Fault is null ? null : s_retryDelay, time, cancellationToken);
        }
    }

    internal static IEnumerable<IpPoolsChanged> Difference(IpPoolState current, Allocations cluster, NodeRef self)
    {
        // Skip the routes of an earlier host that had this node's name.
        var routes =
            cluster.Routes().Where(entry => entry.Route.Node != self.Node || entry.NodeUid == self.Uid)
                .ToDictionary(entry => entry.Route.Prefix, entry => entry.Route);
        var withdrawn = new List<RoutedPrefix>();
        foreach (var route in current.Routes)
        {
            if (routes.GetValueOrDefault(route.Prefix) == route)
                routes.Remove(route.Prefix);
            else
                withdrawn.Add(route);
        }
        var pools =
            new IpPoolsChanged(
                [.. cluster.Pools.Values.Except(current.Pools)], [.. current.Pools.Select(pool => pool.Name).Except(cluster.Pools.Keys)], [], []);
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
