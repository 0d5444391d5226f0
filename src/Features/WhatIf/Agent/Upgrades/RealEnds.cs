using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.WhatIf.Agent;

/// <summary>Finds the real ends of the connections that the last release has recorded.</summary>
/// <remarks>
/// A pod's connection to another node's node port or host port has two records. That of its own node ends at the other node, and that of the other node
/// begins at the pod's node. So the first is followed to today's endpoints, and the second is skipped.
/// </remarks>
internal sealed class RealEnds(UpgradeInput input, Scenario scenario, PodLookup pods, ClusterState state)
{
    private readonly ClusterNodes _nodes = scenario.Nodes;

    private readonly Dictionary<NodeName, ServiceScope> _proxies = input.Nodes.ToDictionary(node => node.Node, node => node.Proxy);

    private readonly ILookup<PortRange, (Service Service, ServicePort Port)> _nodePorts = (
        from service in scenario.Now.Services.Values
        from port in service.Ports
        where service.HasNodePorts && port.NodePort > 0
        select (service, port)).ToLookup(entry => new PortRange(ServiceObjectReader.ProtocolOf(entry.port), (ushort)entry.port.NodePort!.Value));

    private readonly ILookup<(string?, PortRange), (Pod Pod, ushort Port)> _hostPorts = HostPortsOf(input.Cluster, scenario);

    public List<RealConnection> Find()
    {
        var all = input.Records.SelectMany(ConnectionsOf).ToList();
        var atOtherNodes = all.Where(connection => connection.Flow.Service is null && connection.Via is not null)
            .ToLookup(connection => connection.Client.PolicyPod is not null, KeyOf);
        var (ofPods, ofNodes) = (atOtherNodes[true].ToHashSet(), atOtherNodes[false].ToHashSet());
        return all.FindAll(connection => !IsSecondRecord(connection) && !IsNodesFirstRecord(connection));

        bool IsSecondRecord(RealConnection connection)
        {
            if (connection.Flow.TranslatedSource is not { } gateway || _nodes.OwnerOf(gateway) == connection.Client.Node)
                return false;
            var key = KeyOf(connection);
            return ofPods.Contains(key) && (connection.Client.PolicyPod is not null || !ofNodes.Contains(key));
        }

        // If the client is the node itself, the second record has both real ends.
        static bool IsNodesFirstRecord(RealConnection connection) => connection is { Client.PolicyPod: null, Flow.Service: null, Via: not null };

        static (string?, string?, byte, ushort) KeyOf(RealConnection connection) =>
            (connection.Client.Node, connection.Server.Pod?.Workload, connection.Flow.Protocol, connection.Port);
    }

    private static ILookup<(string?, PortRange), (Pod, ushort)> HostPortsOf(ClusterSnapshot cluster, Scenario scenario)
    {
        var live = scenario.LivePods.Where(pod => !pod.HostPorts.IsEmpty && !pod.Info.IsHostNetwork).ToDictionary(pod => (pod.Namespace, pod.Info.Name));
        return (
            from json in live.Count == 0 ? [] : cluster.ToPods()
            let pod = live.GetValueOrDefault((json.Metadata.Namespace!, json.Metadata.Name!))
            where pod is not null
            from container in json.Spec?.Containers ?? []
            from port in container.Ports ?? []
            where port is { HostPort: > 0, ContainerPort: > 0 }
            let protocol = ServiceObjectReader.ProtocolOf(new ServicePort(Protocol: port.Protocol))
            select (Key: (pod.Node, new PortRange(protocol, (ushort)port.HostPort!.Value)), Server: (pod, (ushort)port.ContainerPort!.Value)))
            .ToLookup(entry => entry.Key, entry => entry.Server);
    }

    private IEnumerable<RealConnection> ConnectionsOf(TrafficRecord record) => ClientsOf(record).SelectMany(client => ConnectionsOf(record, client));

    private IEnumerable<RealConnection> ConnectionsOf(TrafficRecord record, End client)
    {
        var flow = record.Flow;
        var wasTranslated = flow is { Service: not null, HasEndpoint: true };
        // The proxy had no endpoint for it. In contrast, a ClusterIP of NodeLocal DNSCache or of another proxy has answered.
        if (!flow.HasEndpoint && record.Outcomes is { Established: null, Failed: > 0 })
            return [];
        if (!wasTranslated && flow.Network is null && _nodes.OwnerOf(flow.Target.Address) is { } node && Follow(record, client, node) is { } followed)
            return followed;
        return EndsOf(flow.Target, record).Select(server => new RealConnection(record, client, server, flow.Port)
        {
            Via = wasTranslated ? Describe(flow.Service!) : null,
            Dialled = wasTranslated ? SeenByEgressRules(flow) : null,
            Masquerades = flow.TranslatedSource is { } translated ? [translated] : [],
        });

        static string Describe(TrafficService service) =>
            service.Name is { } name ? $"Service {name}" : $"{service.Address} port {service.Port}";
    }

    /// <summary>The servers behind a node's port.</summary>
    /// <returns>Null if it is neither a node port nor a host port.</returns>
    private IEnumerable<RealConnection>? Follow(TrafficRecord record, End client, string node)
    {
        var (flow, isV6) = (record.Flow, record.Flow.Target.Address.IsV6);
        var dialled = new PortRange(flow.Protocol, flow.Port);
        var template = new RealConnection(record, client, default, 0)
        {
            Dialled = new ConnectionTuple(client.Address, flow.Target.Address, flow.Protocol, flow.Port),
            Masquerades = [.. new[] { _nodes.GatewayOf(node, isV6), _nodes.AddressOf(client.Node, isV6) }.OfType<IpAddress>()],
        };
        if (_nodePorts[dialled].FirstOrDefault() is ({ } service, var port))
        {
            var isLocal = service.ExternalPolicy == TrafficPolicy.Local && node != client.Node;
            return
                from endpoints in state.EndpointsOf(service, port, isV6)
                let others = (isLocal ? endpoints.On(node) : endpoints.Ends).Where(end => end.Address != client.Address)
                // Policies can't tell the pods of a group apart, but they can tell nodes apart.
                from server in others.DistinctBy(end => end.PolicyPod is null ? end.Address : default)
                select template with { Server = server, Port = endpoints.Port, Via = $"node port {flow.Port} of {service.Id}" };
        }
        if (_hostPorts[(node, dialled)].FirstOrDefault() is ({ } pod, var number) && pod.AddressOf(isV6) is { } address)
            return [template with { Server = new End(address, pod, node), Port = number, Via = $"host port {flow.Port}" }];
        return null;
    }

    /// <summary>Egress rules saw the dialled address if the host translated it, unless it was a ClusterIP.</summary>
    private ConnectionTuple? SeenByEgressRules(TrafficFlow flow)
    {
        if (flow is not { Service: { Address: { } address } service, Source.Node: { } node } || input.ServiceCidrs.Any(cidr => cidr.Contains(address)))
            return null;
        var isByHost = service.Name is null || _proxies.GetValueOrDefault(node) switch
        {
            ServiceScope.Off => true,
            ServiceScope.Pods => _nodes.OwnerOf(address) is not null,
            _ => false,
        };
        return isByHost ? new ConnectionTuple(flow.Source.Address, address, flow.Protocol, service.Port) : null;
    }

    private IEnumerable<End> ClientsOf(TrafficRecord record)
    {
        var (source, translated) = (record.Flow.Source, record.Flow.TranslatedSource);
        var isByOwnNode = source.Kind == TrafficEndKind.Node && translated is { } address && _nodes.OwnerOf(address) == source.Node?.Value;
        // A node that translates its own connection reaches the pod from its address in the pod CIDR.
        if (isByOwnNode && _nodes.HostSourceOf(source.Node?.Value, source.Address.IsV6) is { } hostSource)
            return [new End(hostSource, Node: source.Node?.Value)];
        return EndsOf(source, record);
    }

    /// <summary>The end itself, or today's pods of its workload in its place.</summary>
    private IEnumerable<End> EndsOf(TrafficEnd end, TrafficRecord record) => pods.Find(end, record.Flow.Network, record.Last) switch
    {
        { Pod: null } => [new End(end.Address, Node: record.Flow.Network is null ? end.Node?.Value : null)],
        var found => found.Pods.Select(pod => new End(end.Address, pod, end.Node?.Value)),
    };
}
