using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Watches Services for <see cref="LocalServiceRules"/>, once there are pools and kube-proxy serves the host. Lives on the event loop.</summary>
internal sealed class LocalServiceWatch(
    IKubernetesApi api, RouteRecorder routes, NodeProjection projection, GatewayReconciler gateway, TimeProvider time, ILogger<LocalServiceWatch> log,
    Func<double> jitter) : IAgentPart
{
    private readonly Informer<ServiceObject, ImmutableArray<LocalFrontend>> _services =
        new(api, ServiceObject.Resource, ObjectQuery.All, FrontendsOf, time, log, jitter);

    private ImmutableArray<LocalFrontend> _frontends = [];

    public Task LoadAsync(CancellationToken cancellationToken)
    {
        gateway.Add(state =>
            IsNeeded(state) ? new LocalServiceRules(state.IpPools.Pools, state.Bridge.Configured!.PodCidrs, _frontends) : LocalServiceRules.None);
        return Task.CompletedTask;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await routes.Changed.UntilAsync(() => IsNeeded(projection.State), cancellationToken);
        await TaskGroup.RunAsync(token => [_services.RunAsync(token), _services.Changed.SubscribeAsync(OnChanged, token)], cancellationToken);
    }

    private static ImmutableArray<LocalFrontend> FrontendsOf(ServiceObject service)
    {
        if (service.Spec is not { ExternalTrafficPolicy: "Local" } spec)
            return [];
        ImmutableArray<Cidr> ranges = [.. (spec.LoadBalancerSourceRanges ?? []).Select(text => Cidr.ParseOrNull(text.Trim())).OfType<Cidr>()];
        var balancerIps = Parse((service.Status?.LoadBalancer?.Ingress ?? []).Select(ingress => ingress.Ip));
        var frontends = new List<LocalFrontend>();
        foreach (var port in spec.Ports ?? [])
        {
            var protocol = port.Protocol switch { "UDP" => "udp", "SCTP" => "sctp", _ => "tcp" };
            if (port.NodePort is > 0 and <= ushort.MaxValue and var nodePort)
                frontends.AddRange(Parse(spec.ClusterIPs ?? []).Select(ip => new LocalFrontend(ip.IsV6, null, protocol, nodePort, [])));
            if (port.Port is not (> 0 and <= ushort.MaxValue and var number))
                continue;
            frontends.AddRange(Parse(spec.ExternalIPs ?? []).Select(ip => new LocalFrontend(ip.IsV6, ip, protocol, number, [])));
            // A range that can't be read may be the one that excludes the pools.
            if (ranges.Length == (spec.LoadBalancerSourceRanges ?? []).Length)
                frontends.AddRange(balancerIps.Select(ip => new LocalFrontend(ip.IsV6, ip, protocol, number, ranges)));
        }
        return [.. frontends];
    }

    private static bool IsNeeded(NodeState state) => !state.IpPools.Pools.IsEmpty && state.ProxyScope != ServiceScope.All;

    private static IEnumerable<IpAddress> Parse(IEnumerable<string?> texts) => texts.Select(IpAddress.ParseOrNull).OfType<IpAddress>();

    private void OnChanged()
    {
        ImmutableArray<LocalFrontend> frontends = [.. _services.Objects.Values.SelectMany(ofService => ofService)];
        if (frontends.SequenceEqual(_frontends))
            return;
        _frontends = frontends;
        gateway.Wake();
    }
}
