using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A way into the cluster that would be new, or new for some clients.</summary>
/// <param name="Before">Why such a client fails now.</param>
/// <param name="Leg">Where it would arrive.</param>
internal sealed record Exposure(Service Service, ServicePort Port, FrontendKind Kind, string Clients, Leg Before, Leg Leg);

/// <summary>Finds the node ports, LoadBalancer IPs and external IPs at which external clients would newly reach a pod.</summary>
internal sealed class ServiceExposure(Scenario scenario, Stages stages, TeamView? team)
{
    private readonly Router _router = new(stages.Now, scenario.Nodes, team?.Namespace);

    /// <param name="namespaces">Those that the change affects; null for all.</param>
    public IEnumerable<Exposure> Find(ImmutableHashSet<string>? namespaces) =>
        from service in scenario.Proposed.Services.Values
        where namespaces?.Contains(service.Id.Namespace!) != false && (team is null || service.Id.Namespace == team.Namespace)
        from kind in service.ExternalKinds
        from port in service.Ports
        from exposure in Find(service, port, kind).DistinctBy(exposure => exposure.Clients)
        select exposure;

    private static string DescribeClients(Service service, FrontendKind kind, IpAddress client, Leg leg)
    {
        if (kind == FrontendKind.LoadBalancer && service.SourceRanges is { } ranges)
            return $"external clients in {ranges.First(range => range.Contains(client))}";
        var admitted = leg.Ingress?.Rule?.Peers?.Where(set => !set.StartsWith("pods", StringComparison.Ordinal));
        return admitted is null ? "external clients" : $"external clients in {string.Join(", ", admitted)}";
    }

    private static IEnumerable<Cidr> BlocksOf(ClusterState state, ObjectId id)
    {
        if (state.Objects.Services.GetValueOrDefault(id) is not { } service)
            return [];
        var compiled = state.Policies.Compiled;
        return state.SelectedBy(service).DistinctBy(pod => pod.Variant).SelectMany(pod => compiled.BlocksOf(compiled.Of(pod, null), PolicyDirection.Ingress))
            .Concat(service.SourceRanges ?? []);
    }

    private IEnumerable<Exposure> Find(Service service, ServicePort port, FrontendKind kind)
    {
        // A client may enter at an endpoint's node or at another one, which may have other endpoints to choose from.
        var hosts = stages.After.SelectedBy(service).Select(pod => pod.Node).OfType<string>().ToArray();
        string[] entries = [.. hosts.Take(1), .. scenario.Nodes.Names.Except(hosts).Take(1)];
        IpAddress?[] addresses = kind == FrontendKind.ExternalIp ? [.. service.ExternalIps] : [null];
        return from client in Probes.ExternalAddresses([.. BlocksOf(stages.Now, service.Id), .. BlocksOf(stages.After, service.Id)], scenario.Nodes)
               from address in addresses
               where address is null || address.Value.IsV6 == client.IsV6
               let frontend = new Frontend(service.Id, [kind], address, (ushort)(port.Port ?? 0), (ushort)(port.NodePort ?? 0))
               let probes = entries.Select(entry => Probe(client, entry, frontend, Service.NumberOf(port).Protocol)).ToArray()
               let before = LegsOf(stages.Now, probes)
               where !before.Exists(leg => leg.Failure is null)
               // The scheduler decides where a new pod runs, but some node will have it.
               let reached = LegsOf(stages.After, probes).Find(leg => leg.Failure is null or { IsCertain: false, Cause: Cause.NoEndpoint })
               where reached is not null
               select new Exposure(service, port, kind, DescribeClients(service, kind, client, reached), before[0], reached);

        List<Leg> LegsOf(ClusterState state, Request[] probes) => [.. probes.SelectMany(probe => _router.Route(state, probe, null, null, []))];
    }

    private Request Probe(IpAddress client, string entry, Frontend frontend, byte protocol)
    {
        var external = new TrafficEnd(client, TrafficEndKind.External);
        var flow = new TrafficFlow(external, external with { Address = client.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0) }, protocol, frontend.Port);
        return new Request(new RecordedRequest(flow, default, default), new NodeName(entry), new RecordedEnd(external, null, []),
            new RecordedEnd(flow.Target, null, []), frontend);
    }
}
