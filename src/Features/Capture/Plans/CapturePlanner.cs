using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Capture;

/// <summary>Resolves a capture's names as <c>fabric why</c> does, and finds the nodes concerned.</summary>
internal sealed class CapturePlanner(EvidenceSource source, CaptureQuery query)
{
    private readonly NameResolver _names = new(source);
    private readonly HashSet<NodeName> _nodes = [];
    private readonly List<string> _notes = [];
    private ImmutableArray<ushort> _ports = query.Port is { } port ? [port] : [];

    /// <exception cref="UnknownNameException">A name matches nothing.</exception>
    /// <exception cref="CommandException">The names don't describe traffic that can be captured.</exception>
    public async Task<PlannedCapture> PlanAsync()
    {
        var sourceName = query.Source is null ? null : EndpointName.Parse(query.Source, query.Namespace!);
        var client = sourceName is null ? await ResolveNamespaceAsync()
            : query.Target is null ? await _names.ResolveTargetAsync(sourceName, query.Port, [])
            : await _names.ResolveSourceAsync(sourceName);
        var targetName = query.Target is null ? null
            : EndpointName.Parse(query.Target, query.TargetNamespace ?? client.Instances.LastOrDefault()?.Namespace ?? query.Namespace!);

        var from = ToEnd(sourceName, client);
        ImmutableArray<NodeName> clientNodes = [.. _nodes];
        var server = targetName is null ? null : await _names.ResolveTargetAsync(targetName, query.Port, client.Instances);
        var to = server is null ? null : ToEnd(targetName, server);
        // Only the nodes' own interfaces have traffic of which no end is in the cluster.
        var isOutside = from.IsOutsideCluster() && to?.IsOutsideCluster() != false;
        var plan = new CapturePlan(from, to, server is null ? [] : AliasesOf(from, clientNodes, server, to!), query.Protocol, _ports,
            query.IncludesUnderlay || isOutside, query.Interfaces);
        var subject = client.Name + (server is null ? "" : $" and {server.Name}") + DescribeFilter();
        var (nodes, standby) = ChooseNodes(plan, isOutside, subject);
        return new PlannedCapture(plan, subject, nodes, standby, [.. server is null ? [] : NameAddressesOf(server)], [.. _notes]);
    }

    private static IEnumerable<IpAddress> NameAddressesOf(ResolvedEndpoint server) =>
        server.Service is { } service ? service.Versions[^1].Service.Addresses.Select(frontend => frontend.Address)
        : server.Domain is null ? []
        : server.Instances.Where(end => end.Pod is null).SelectMany(end => end.Addresses);

    private async Task<ResolvedEndpoint> ResolveNamespaceAsync()
    {
        if (query.Namespace is not { } ns)
            return new ResolvedEndpoint("all pods", [.. source.Nodes.Length > CaptureLimits.MaxNodes ? [] : await _names.ListPodsAsync()]);
        var pods = source.IsLargeCluster ? await source.CurrentPodsAsync(ns) : await _names.ListPodsAsync(ns);
        return new ResolvedEndpoint($"namespace {ns}", [.. pods]);
    }

    /// <param name="name">Null for whole namespaces.</param>
    private CaptureEnd ToEnd(EndpointName? name, ResolvedEndpoint resolved)
    {
        if (resolved.Note is { } note)
            _notes.Add(note);
        if (resolved.Service is { } service)
            return OfService(resolved, service);
        if (resolved is { Domain: not null, Instances.IsEmpty: true })
            throw new CommandException(ExitCode.Failure, $"no address of {resolved.Domain} is known: name an address, or only the source with --port");
        // A DNS answer may have expired, while its connections go on.
        var current = resolved.Instances.Where(end => end.Period.IsOpen || (resolved.Domain is not null && end.Pod is null)).ToList();
        ImmutableArray<NodeName> hosts = [.. current.Where(IsHost).Select(end => end.Node).OfType<NodeName>().Distinct()];
        _nodes.UnionWith(current.Where(end => end.Pod is not null).Select(end => end.Node).OfType<NodeName>().Concat(hosts));
        if (current.Find(end => end.HostPod is not null) is { } hostPod)
            _notes.Add($"{hostPod} uses its node's network, so the node's other traffic is captured too.");
        // An address that a deleted pod had is still an address.
        IEnumerable<IpAddress> named = resolved.Address is { } address ? [address] : [];
        return new CaptureEnd(SelectorOf(name, resolved), hosts, []).WithAddresses(current.SelectMany(end => end.Addresses).Concat(named));
    }

    private bool IsHost(ConnectionEnd end) =>
        end.IsHost || (end.Pod is null && end.Addresses.Any(address => source.OwnerOf(address)?.HasAddress(address) == true));

    private PodSelector? SelectorOf(EndpointName? name, ResolvedEndpoint resolved)
    {
        if (name is null)
        {
            if (query.Namespace is null)
                _nodes.UnionWith(CurrentNodes());
            return new PodSelector(query.Namespace, [], [], SelectsAll: true);
        }
        var pods = resolved.Instances.Where(end => end.Pod is not null && (end.Period.IsOpen || name.Address is null)).Select(end => end.Pod!).ToList();
        if (pods.Count == 0)
            return null;
        var isWorkload = name.Kind is not (EndpointKind.Pod or EndpointKind.Address or EndpointKind.Domain) && !pods.Contains(resolved.Name);
        return isWorkload ? new PodSelector(name.Namespace, [], [], name.Name, name.Kind) : new PodSelector(null, [.. pods.Distinct()], []);
    }

    private CaptureEnd OfService(ResolvedEndpoint resolved, ServiceTimeline timeline)
    {
        var service = timeline.Versions[^1].Service;
        var endpoints = timeline.Endpoints.Where(endpoint => endpoint.Period.IsOpen).ToList();
        ImmutableArray<IpAddress> addresses = [.. endpoints.Select(endpoint => endpoint.Address).Distinct().Order()];
        var owners = addresses.Select(address => (Address: address, Node: source.OwnerOf(address))).Where(owner => owner.Node is not null).ToList();
        _nodes.UnionWith(owners.Select(owner => owner.Node!.Name));
        var portNames = service.Ports.Where(port => _ports.Contains(port.Port) || _ports.Contains(port.NodePort)).Select(port => port.Name).ToList();
        _ports = [.. _ports.Union(endpoints.Select(endpoint => endpoint.Port).OfType<PortRecord>().Where(port => portNames.Contains(port.Name))
            .Select(port => port.Port))];
        IEnumerable<IpAddress> named = resolved.Address is { } given ? [given] : [];
        return new CaptureEnd(new PodSelector(service.Namespace, [], addresses, Labels: service.Selector),
                [.. owners.Where(owner => owner.Node!.HasAddress(owner.Address)).Select(owner => owner.Node!.Name).Distinct()], addresses)
            .WithAddresses(service.Addresses.Select(frontend => frontend.Address).Concat(named));
    }

    /// <returns>Null if the target may see any address.</returns>
    private ImmutableArray<IpAddress>? AliasesOf(CaptureEnd from, ImmutableArray<NodeName> clientNodes, ResolvedEndpoint server, CaptureEnd to)
    {
        if (server.Service is { Versions: [.., { Service: var service }] })
        {
            var isClusterIp = server.Address is { } address ? service.Addresses.Contains(new ServiceAddress(address)) : !from.IsOutsideCluster();
            // Any other address may be another node's, where even a node is an external client.
            var isOnEntryNode = isClusterIp && !from.IsOutsideCluster();
            var client = ServiceConnection.ClientOf(isPod: from is { Pods: not null, Hosts.IsEmpty: true }, isOnEntryNode);
            var connection = new ServiceConnection(client, isClusterIp ? DialledAddress.ClusterIp : DialledAddress.NodePort);
            // A hostNetwork pod accepts no relayed client, and neither does a node that still runs an earlier release.
            if (ServiceRouting.SourceOf(service.ExternalPolicy, connection, isLocal: false, acceptsRelays: false) == SeenSource.EntryGateway)
                return to.Hosts.IsEmpty && source.Nodes.Length <= CaptureLimits.MaxNodes ? [.. GatewaysOf(source.Nodes)] : null;
        }
        else if (to.Hosts.IsEmpty)
        {
            return [];
        }
        // A node's own connections arrive from address 2 of its pod CIDR. Towards a hostNetwork pod, the host masquerades with any of its addresses.
        var nodes = source.Nodes.Where(node => clientNodes.Contains(node.Name)).ToList();
        return [.. GatewaysOf(nodes).Concat(to.Hosts.IsEmpty ? [] : nodes.SelectMany(node => node.Addresses))];

        static IEnumerable<IpAddress> GatewaysOf(IEnumerable<KnownNode> owners) =>
            owners.SelectMany(node => node.PodCidrs).Where(cidr => cidr.Size > 2).SelectMany(cidr => (IpAddress[])[cidr.At(1), cidr.At(2)]);
    }

    private (ImmutableArray<NodeName> Nodes, ImmutableArray<NodeName> Standby) ChooseNodes(CapturePlan plan, bool isOutside, string subject)
    {
        var all = CurrentNodes().ToList();
        if (query.OnlyNodes.Except(all).ToList() is [var unknown, ..])
            throw new CommandException(ExitCode.Usage, $"--node {unknown}: the cluster has no such node; fabric members lists the nodes");
        if (!query.OnlyNodes.IsEmpty)
            return (query.OnlyNodes, []);
        ImmutableArray<NodeName> nodes = [.. (isOutside || query.UsesAllNodes ? all : _nodes.Intersect(all)).Order()];
        if (nodes.Length > CaptureLimits.MaxNodes)
        {
            throw new CommandException(ExitCode.Usage,
                $"a capture of {subject} would run on {nodes.Length} nodes, and the limit is {CaptureLimits.MaxNodes}: name a pod, or choose nodes with --node A,B");
        }
        // A StatefulSet's pod returns under its name, possibly on another node.
        var mayMove = plan.Source.Pods is not null || plan.Target?.Pods is not null || plan.IncludesUnderlay;
        return (nodes, mayMove && all.Count <= CaptureLimits.MaxStandbyNodes ? [.. all.Except(nodes).Order()] : []);
    }

    private IEnumerable<NodeName> CurrentNodes() => source.Nodes.Where(node => node.LeftAt is null).Select(node => node.Name).Distinct();

    private string DescribeFilter() => (query.Protocol, query.Port) switch
    {
        ({ } protocol, { } number) => $" ({EnumNames.Of(protocol)}/{number})",
        ({ } protocol, null) => $" ({EnumNames.Of(protocol)})",
        (null, { } number) => $" (port {number})",
        _ => "",
    };
}
