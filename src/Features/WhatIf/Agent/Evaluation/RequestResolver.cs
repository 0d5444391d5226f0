using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Turns the nodes' records into requests: each only once, with its pods and its Service.</summary>
internal sealed class RequestResolver(Scenario scenario, ImmutableArray<NodeRequests> records)
{
    public const ushort DnsPort = 53;

    private readonly PodLookup _pods = new(scenario, records);

    private readonly ILookup<IpAddress, Service> _byAddress = scenario.Now.Services.Values
        .SelectMany(service => service.ClusterIps.Concat(service.LoadBalancerIps).Concat(service.ExternalIps), (service, address) => (service, address))
        .ToLookup(entry => entry.address, entry => entry.service);

    private readonly ILookup<int?, Service> _byNodePort = scenario.Now.Services.Values
        .SelectMany(service => service.Ports, (service, port) => (service, port.NodePort)).ToLookup(entry => entry.NodePort, entry => entry.service);

    public ImmutableArray<Request> Resolve()
    {
        var named = records.SelectMany(node => node.Requests.Where(request => request.Domains is not null && !HasLostName(node, request))).ToArray();
        var dnsRecordedSince = named.GroupBy(request => request.Flow.Source.Address).ToDictionary(same => same.Key, same => same.Min(r => r.First));
        var namesByTarget = named.ToLookup(request => (request.Flow.Source.Address, request.Flow.RequestedAddress));
        var all = (
            from node in records
            from merged in node.Requests
            from recorded in HasLostName(node, merged) ? SplitByName(merged) : [merged]
            let flow = recorded.Flow
            let client = _pods.Find(flow.Source, flow.Network, recorded.Last)
            select new Request(recorded, node.Node, client, _pods.Find(flow.Target, flow.Network, recorded.Last), FrontendOf(flow, node.Node))
            {
                OtherNames = other => namesByTarget[(flow.Source.Address, other.Target)].SelectMany(request => request.Domains!.Value),
                WasDnsRecorded = node.AllAnswersSince <= recorded.NamedUntil
                    || dnsRecordedSince.TryGetValue(flow.Source.Address, out var since) && since <= recorded.First
                    || flow.Source.Node == node.Node && node.AllAnswersSince <= client.Pod?.Since,
            }).ToList();
        // The server's node has a copy without the Service, and with the address that the server saw.
        var original = all.Where(request => !IsServersCopy(request)).Select(KeyOf).ToHashSet();
        all.RemoveAll(request => IsServersCopy(request) && !original.Add(KeyOf(request)) || IsToDeletedService(request));
        return [.. all, .. AssumedLookups(all)];
    }

    /// <summary>Whether the client, such as a recreated pod, now connects without the name. A name also vanishes if DNS is no longer recorded.</summary>
    private static bool HasLostName(NodeRequests node, RecordedRequest request) => node.AllAnswersSince is not null && request.NamedUntil is not null;

    private static RecordedRequest[] SplitByName(RecordedRequest request) =>
    [
        request with { Last = request.NamedUntil!.Value, Open = false },
        request with { First = request.NamedUntil.Value, Domains = null, QueriedNames = null },
    ];

    private static bool IsServersCopy(Request request) => request.Flow.Service is null && request.Flow.Source.Node != request.Node;

    /// <summary>An open connection outlives its Service. A host port has no name.</summary>
    private static bool IsToDeletedService(Request request) => request is { Frontend: null, Flow.Service: { } service }
        && (!request.Flow.HasEndpoint || service.Name is not null && !request.Recorded.Open);

    private (NetworkName?, string, string, bool, byte, ushort) KeyOf(Request request)
    {
        var flow = request.Flow;
        var client = flow.TranslatedSource is { } masqueraded ? $"{masqueraded}" : NameOf(request.Client);
        return (flow.Network, client, NameOf(request.Server), request.IsV6, flow.Protocol, flow.Port);

        string NameOf(RecordedEnd end) => end.Pod is { Origin: not PodOrigin.Unknown } pod ? pod.Workload : $"{end.End.Address}";
    }

    private Frontend? FrontendOf(TrafficFlow flow, NodeName node)
    {
        // An earlier release recorded the dialled address as the target if the host or another node translated it.
        var asked = flow.Service ?? new TrafficService(null, flow.Target.Address, flow.Port);
        if (flow.Network is not null || Find(asked, flow) is not { } service)
            return null;
        var kinds = KindsOf(service, asked.Address, flow.Protocol, asked.Port, isFromOwnNode: flow.Source.Node == node);
        var isNodePort = asked.Address is not null && kinds is [FrontendKind.NodePort];
        var port = isNodePort ? service.FindNodePort(flow.Protocol, asked.Port) : service.FindPort(flow.Protocol, asked.Port);
        return port is null ? null : new Frontend(service.Id, kinds, asked.Address, (ushort)port.Port!.Value, (ushort)(port.NodePort ?? 0));
    }

    private Service? Find(TrafficService asked, TrafficFlow flow)
    {
        if (asked.Name?.Split('/') is [var ns, var name])
            return scenario.Now.Services.GetValueOrDefault(new ObjectId(EvaluatedKind.Service, ns, name));
        if (asked.Address is not { } address)
            return null;
        var mayBeNodePort = flow.Source.Kind == TrafficEndKind.Pod && scenario.Nodes.OwnerOf(address) is not null;
        return _byAddress[address].FirstOrDefault(service => service.FindPort(flow.Protocol, asked.Port) is not null)
            ?? (mayBeNodePort ? _byNodePort[asked.Port].FirstOrDefault(service => service.FindNodePort(flow.Protocol, asked.Port) is not null) : null);
    }

    private static ImmutableArray<FrontendKind> KindsOf(Service service, IpAddress? address, byte protocol, ushort port, bool isFromOwnNode)
    {
        if (address is { } known)
        {
            return service.LoadBalancerIps.Contains(known) ? [FrontendKind.LoadBalancer]
                : service.ExternalIps.Contains(known) && service.FindPort(protocol, port) is not null ? [FrontendKind.ExternalIp]
                : !service.ClusterIps.Contains(known) && service.FindNodePort(protocol, port) is not null ? [FrontendKind.NodePort]
                // It may also be an address that the Service had before it was recreated.
                : [FrontendKind.ClusterIp];
        }
        var external = service.ExternalKinds.RemoveAll(kind => kind == FrontendKind.NodePort && service.FindPort(protocol, port)?.NodePort is null or 0);
        return isFromOwnNode || external.IsEmpty ? [FrontendKind.ClusterIp] : external;
    }

    /// <summary>A client whose connections are older than the period has made its lookups before that, and needs them again to reconnect.</summary>
    private IEnumerable<Request> AssumedLookups(List<Request> requests)
    {
        var resolver = scenario.Now.Services.Values
            .Where(service => service.Id.Namespace == "kube-system" && service.FindPort(PortRange.Udp, DnsPort) is not null)
            .OrderBy(service => service.Id.Name != "kube-dns").FirstOrDefault();
        if (resolver?.ClusterIps is not [var address, ..])
            return [];
        var resolving = requests.Where(request => request.Flow.Port == DnsPort || request.Frontend?.Port == DnsPort).Select(r => r.Client.Name).ToHashSet();
        // Client libraries find the API server through environment variables.
        return requests
            .Where(request => request.Client is { Pod: not null, Unknown: null } && request.Flow.Network is null && !resolving.Contains(request.Client.Name))
            .Where(request => request.Recorded.Domains is not null || request.Frontend is { } frontend && frontend.Service != ObjectSet.ApiService)
            .Where(request => request.IsV6 == address.IsV6).DistinctBy(request => request.Client.Name).Select(LookupOf);

        Request LookupOf(Request request)
        {
            var flow = new TrafficFlow(request.Flow.Source, new TrafficEnd(address, TrafficEndKind.External), PortRange.Udp, DnsPort);
            var recorded = new RecordedRequest(flow, request.Recorded.First, request.Recorded.Last);
            var frontend = new Frontend(resolver.Id, [FrontendKind.ClusterIp], address, DnsPort, 0);
            return new Request(recorded, request.Node, request.Client, new RecordedEnd(flow.Target, null, []), frontend) { IsAssumed = true };
        }
    }
}
