using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.FlowRecords;

/// <summary>What the Service proxies do to connections, as far as it changes the addresses that policies see.</summary>
/// <param name="Gateways">The addresses with which an earlier release masqueraded the clients of Services.</param>
internal sealed record ServiceTranslation(ImmutableArray<IpAddress> Gateways)
{
    /// <summary>The ranges of ClusterIPs; empty if they are not known.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <summary>Whether the client used the Service of the API server. An earlier release may have recorded only the Service's address.</summary>
    public bool IsToApiService(TrafficFlow flow) => flow is { Service: { } service, Protocol: PortRange.Tcp, HasEndpoint: true }
        && (service.Name == $"{ApiServerService.Namespace}/{ApiServerService.Name}"
            || service.Name is null && ServiceCidrs.Any(cidr => ApiServerService.AddressIn(cidr) == service.Address));

    /// <summary>The address by which the target's policies will see the client; null if the record has only the node that masqueraded it.</summary>
    public IpAddress? SeenSourceOf(TrafficFlow flow)
    {
        if (Gateways.Contains(flow.Source.Address))
            return null;
        var isPod = flow.Source.Kind == TrafficEndKind.Pod;
        // Only the node that has translated its own connection records another source than a gateway.
        var isOnEntryNode = isPod || flow.TranslatedSource is { } translated && !Gateways.Contains(translated);
        var connection = new ServiceConnection(ServiceConnection.ClientOf(isPod, isOnEntryNode), DialledAddress.ExternalAddress);
        var seen = ServiceRouting.SourceOf(TrafficPolicy.Cluster, connection, isLocal: false, acceptsRelays: true);
        return seen == SeenSource.EntryHost ? flow.TranslatedSource : flow.Source.Address;
    }
}
