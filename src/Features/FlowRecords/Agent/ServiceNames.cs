using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.FlowRecords.Agent;

/// <summary>The names of the Services that kube-proxy serves. It watches Services only once a name is needed. Lives on the event loop.</summary>
internal sealed class ServiceNames : IAgentPart
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    private readonly Informer<ServiceObject, ServiceIpsAndPorts> _services;
    private readonly TimeProvider _time;
    private readonly ChangeSignal _startRequested = new();
    private (long Version, Dictionary<IpAddress, string> Addresses, Dictionary<int, string> NodePorts) _index = (-1, [], []);

    public ServiceNames(IKubernetesApi api, TimeProvider time, ILogger<ServiceNames> log, Func<double> jitter)
    {
        _time = time;
        _services = new(api, ServiceObject.Resource, ObjectQuery.All, ServiceIpsAndPorts.Of, time, log, jitter) { ListsFromCache = true };
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await _startRequested.WaitAsync(0, cancellationToken);
        await _services.RunAsync(cancellationToken);
    }

    /// <summary>The first call starts the watch, and waits two seconds at most for its list.</summary>
    public async Task EnsureStartedAsync(CancellationToken cancellationToken)
    {
        if (_startRequested.Count > 0)
            return;
        _startRequested.Raise();
        await _services.Changed.UntilAsync(() => _services.HasSynced, s_timeout, _time, cancellationToken);
    }

    public string? Find(IpAddress address, ushort port)
    {
        if (_index.Version != _services.Changed.Count)
        {
            _index = (_services.Changed.Count, [], []);
            foreach (var (key, service) in _services.Objects)
            {
                foreach (var serviceIp in service.Addresses)
                    _index.Addresses[serviceIp] = $"{key}";
                foreach (var nodePort in service.NodePorts)
                    _index.NodePorts[nodePort] = $"{key}";
            }
        }
        return _index.Addresses.GetValueOrDefault(address) ?? _index.NodePorts.GetValueOrDefault(port);
    }

    private sealed record ServiceIpsAndPorts(ImmutableArray<IpAddress> Addresses, ImmutableArray<int> NodePorts)
    {
        public static ServiceIpsAndPorts Of(ServiceObject service)
        {
            string?[] texts =
                [.. service.Spec?.ClusterIPs ?? [], .. service.Spec?.ExternalIPs ?? [], .. (service.Status?.LoadBalancer?.Ingress ?? []).Select(i => i.Ip)];
            return new ServiceIpsAndPorts(
                [.. texts.Select(IpAddress.ParseOrNull).OfType<IpAddress>()],
                [.. (service.Spec?.Ports ?? []).Select(p => p.NodePort).OfType<int>()]);
        }
    }
}
