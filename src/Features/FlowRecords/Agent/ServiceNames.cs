using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Names a Service that no frontend matches: another proxy's, or one that is dialled at a port that it lacks. Lives on the event loop.</summary>
internal sealed class ServiceNames(ServiceWatches watches) : IAgentPart
{
    private readonly SharedInformer<ServiceObject, ServiceIpsAndPorts> _services = new(watches.Services, ServiceIpsAndPorts.Of);
    private (long Version, Dictionary<IpAddress, string> Addresses, Dictionary<int, string> NodePorts) _index = (-1, [], []);

    public Task RunAsync(CancellationToken cancellationToken) => _services.RunAsync(cancellationToken);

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
