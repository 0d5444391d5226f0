using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Dependencies;

/// <summary>Tracks the addresses that this node depends on, and keeps the host from routing those of the control plane into the bridge.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="api">Null outside Kubernetes, like <paramref name="services"/>.</param>
/// <param name="host">Null without a real host.</param>
public sealed class NodeDependencies(
    NodeOptions options, NodeProjection projection, GatewayReconciler gateway, TimeProvider time, ILogger<NodeDependencies> log, Func<double> jitter,
    IKubernetesApi? api = null, ServiceCidrWatch? services = null, HostDependencies? host = null) : INodeDependencies, IAgentPart, IStatusSource
{
    private static readonly TimeSpan s_hostInterval = TimeSpan.FromMinutes(1);
    private static readonly ObjectQuery s_apiServers = new("default", $"{EndpointSliceObject.ServiceNameLabel}=kubernetes");

    private readonly Informer<EndpointSliceObject, ImmutableArray<IpAddress>>? _slices =
        api is null ? null : new(api, EndpointSliceObject.Resource, s_apiServers, AddressesOf, time, log, jitter);

    private ControlPlaneAddresses _controlPlane = ControlPlaneAddresses.None;
    private ImmutableArray<IpAddress> _routers = [];
    private bool _hasReadHost = host is null;

    public bool StartsBeforeRecovery => true;

    public ChangeSignal Changed { get; } = new();

    bool INodeDependencies.HasSynced => _hasReadHost && _slices is not { HasSynced: false, Fault: null } && services is not { IsStarting: true };

    public IEnumerable<Cidr> ServiceCidrs => options.ServiceCidrs.Union(services?.Published ?? []);

    public ImmutableSortedDictionary<IpAddress, string> Essential { get; private set; } = ImmutableSortedDictionary<IpAddress, string>.Empty;

    /// <summary>Restores the last known addresses, because the routes that an earlier agent left may be what keeps the API server from answering.</summary>
    public Task LoadAsync(CancellationToken cancellationToken)
    {
        if (host is not null && host.Cache.TryRead(out var cached))
            Apply(cached);
        return Task.CompletedTask;
    }

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        .. _slices is null ? [] : (Task[])[_slices.RunAsync(token), _slices.Changed.SubscribeAsync(OnSlicesChanged, token)],
        .. services is null ? [] : (Task[])[services.Changed.ForwardAsync(Changed, token)],
        host is null ? Task.Delay(Timeout.InfiniteTimeSpan, time, token) : PollHostAsync(host, token),
    ], cancellationToken);

    public async Task<ImmutableArray<UsedRange>> ReadContactedAsync(CancellationToken cancellationToken) =>
        host is null ? [] : await host.ReadContactedAsync(projection.State.PodCidrs, cancellationToken);

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(
        from address in gateway.ControlPlane
        from cidr in status.State.Bridge.Configured?.ClusterCidrs ?? []
        where cidr.Contains(address)
        select $"the pod network {cidr} contains {address}, {Essential[address]}, which only nodes can reach: move the pods to another range");

    private static ImmutableArray<IpAddress> AddressesOf(EndpointSliceObject slice) =>
        [.. (slice.Endpoints ?? []).SelectMany(endpoint => endpoint.Addresses ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>()];

    private void OnSlicesChanged()
    {
        // The last API server removes its endpoint when it stops, and usually returns with the same address.
        ImmutableArray<IpAddress> endpoints = [.. _slices!.Objects.Values.SelectMany(addresses => addresses).Distinct().Order()];
        Save(endpoints.IsEmpty ? _controlPlane : _controlPlane with { ApiEndpoints = endpoints });
        Changed.Raise();
    }

    private async Task PollHostAsync(HostDependencies reader, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (apiHosts, store) = (await reader.ResolveApiServerAsync(cancellationToken), await reader.ResolveStoreAsync(cancellationToken));
            var routers = await reader.ReadDefaultRoutersAsync(cancellationToken);
            var (before, wasRead) = (Essential, _hasReadHost);
            (_routers, _hasReadHost) = (routers, true);
            Save(_controlPlane with { ApiHosts = apiHosts ?? _controlPlane.ApiHosts, Store = store ?? _controlPlane.Store });
            if (!wasRead || !before.SequenceEqual(Essential))
                Changed.Raise();
            await Task.Delay(s_hostInterval, time, cancellationToken);
        }
    }

    private void Save(ControlPlaneAddresses addresses)
    {
        var before = _controlPlane;
        Apply(addresses);
        if (!before.ApiEndpoints.SequenceEqual(addresses.ApiEndpoints) || !before.ApiHosts.SequenceEqual(addresses.ApiHosts)
            || !before.Store.SequenceEqual(addresses.Store))
            host?.Cache.Write(addresses);
    }

    private void Apply(ControlPlaneAddresses addresses)
    {
        _controlPlane = addresses;
        var controlPlane = Essential.Clear().SetItems(addresses.Without([.. ServiceCidrs]));
        Essential = Essential.Clear().SetItems(_routers.Select(router => KeyValuePair.Create(router, "a router of the nodes"))).SetItems(controlPlane);
        gateway.ControlPlane = [.. controlPlane.Keys];
    }
}
