using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The routes of a connection, and its clients' attempts to any destination.</summary>
internal sealed record RoutePlan(ConnectionQuery Connection, List<ClientRoute> Routes, List<Attempt> Attempts, List<EvidenceGap> Notes)
{
    public PlanRole Role { get; init; }

    /// <summary>Whether some client-target pairs that still exist at the end of the time range were skipped, because there are too many.</summary>
    public bool IsTruncated { get; init; }

    /// <summary>Whether the destination has had an address, as a Service, an endpoint or a pod.</summary>
    public bool HasAddress(IpAddress address) => RoutePlanner.AddressesOf(Connection.Target).Contains(address);
}

/// <summary>What a <see cref="RoutePlan"/> is to the question.</summary>
internal enum PlanRole
{
    Connection,

    /// <summary>From the clients to a DNS resolver.</summary>
    Resolver,

    /// <summary>A resolver's error responses for one name.</summary>
    Lookup,

    /// <summary>From a resolver to its upstream server.</summary>
    Upstream,
}

/// <summary>Finds which clients would reach which targets, and when.</summary>
/// <param name="maxLegs">The maximum number of client-target pairs. Pairs with failed attempts are preferred, then pairs that still exist.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class RoutePlanner(EvidenceSource source, int maxLegs)
{
    /// <summary>If a node has more clients, its attempts are read without an address filter, to keep the request short.</summary>
    private const int MaxAddresses = 40;

    private const ushort DefaultPort = 80;

    public static EvidenceQuery QueryFor(EvidenceQuery range, IEnumerable<IpAddress> clients) =>
        clients.Distinct().Order().ToImmutableArray() is { Length: <= MaxAddresses } addresses ? range with { Addresses = addresses } : range;

    public async Task<RoutePlan> PlanAsync(ConnectionQuery connection)
    {
        var (clients, target) = (connection.Source.Instances, connection.Target);
        var entry = await FindEntryAsync(connection);
        var byNode = clients.SelectMany(client => NodesOf(client, entry, target), (client, node) => (client, node)).ToLookup(p => p.node, p => p.client);
        var records = await source.QueryAsync(
            byNode.Select(node => node.Key), EvidenceRoutes.Attempts, node => QueryFor(source.Range, byNode[node].SelectMany(client => client.Addresses)));
        var clientAddresses = byNode.SelectMany(node => node.SelectMany(client => client.Addresses), (node, address) => (node.Key, address)).ToHashSet();
        var attempts = Attempt.Extract(records, source.Range).Where(attempt => clientAddresses.Contains((attempt.Node, attempt.Flow.Source.Address))).ToList();
        var addresses = AddressesOf(target).ToHashSet();
        var hostPorts = await HostPortRoutes.FindAsync(source, target, attempts, byNode.Select(node => node.Key));
        // Records with a Lookup count DNS errors, not connections.
        var relevant = attempts.FindAll(a => a.Flow.Lookup is null && (addresses.Contains(a.Flow.RequestedAddress)
            || addresses.Contains(a.Flow.Target.Address) || hostPorts?.MayHaveUsed(a, connection.Port) == true));
        var failed = relevant.Where(attempt => !attempt.IsSuccess).ToLookup(attempt => attempt.Flow.Source.Address, attempt => attempt.Flow.Target.Address);
        var ranked = clients.OrderByDescending(client => (client.Addresses.Any(failed.Contains), client.Period.To)).ToList();

        var services = target.Service is { } timeline ? new ServiceRoutePlanner(source, connection, timeline, entry) : null;
        var routes = await EndpointRoutes.PlanAsync(source, connection, ranked.Take(maxLegs), relevant);
        // A client that connects only to the endpoints does not depend on the Service's address.
        var bypassing = routes.Select(route => route.Client)
            .Where(client => !relevant.Exists(a => a.Flow.Service is not null && client.Addresses.Contains(a.Flow.Source.Address))).ToHashSet();
        foreach (var (protocol, port) in services?.PortsOf(relevant) ?? PortsOf(connection, relevant, addresses))
        {
            var used = relevant.FindAll(attempt => attempt.Protocol == protocol && (attempt.RequestedPort == port || attempt.Flow.Port == port));
            foreach (var client in InterfacesOf(ranked, target).Take(maxLegs).Except(bypassing))
            {
                foreach (var address in SourcesOf(client, target.Address is { } named ? [named] : addresses, used))
                    routes.Add(services is null
                        ? PlanDirect(connection, client, address, protocol, port, used)
                        : await services.PlanAsync(client, address, protocol, port, used));
            }
        }
        routes.ForEach(route => hostPorts?.Translate(route));
        var bySource = relevant.ToLookup(attempt => attempt.Flow.Source.Address);
        var allBySource = attempts.Where(attempt => attempt.Flow.Lookup is null).ToLookup(attempt => attempt.Flow.Source.Address);
        var traffic = Attempt.ExtractTcp(records, source.Range).Where(sample => clientAddresses.Contains((sample.Node, sample.Flow.Source.Address)))
            .ToLookup(sample => sample.Flow.Source.Address);
        foreach (var route in routes)
        {
            route.Traffic.AddRange(traffic[route.Source].Where(route.Includes).Select(sample => (sample, route.LegOf(sample))));
            route.Attempts.AddRange(bySource[route.Source].Where(route.Includes).Select(attempt => (attempt, route.LegOf(attempt))));
            route.ClientAttempts.AddRange(allBySource[route.Source].Where(attempt => route.Client.Period.Contains(attempt.Time, Attempt.Tolerance)));
        }
        var isTruncated = LimitLegs(routes, failed) | ranked.Skip(maxLegs).Any(client => client.Period.IsOpen);
        var notes = records.SelectMany(node => node.Value.Gaps, (node, gap) => gap.On(node.Key)).ToList();
        string?[] caveats =
        [
            target.Note,
            isTruncated ? $"The rules were evaluated for {maxLegs} client-target pairs only, those with failed attempts first. Name a pod to check others."
                : null,
        ];
        notes.AddRange(caveats.OfType<string>().Select(EvidenceGap.Always));
        return new RoutePlan(connection, routes, attempts, notes) { IsTruncated = isTruncated };
    }

    /// <summary>The nodes that record a client's attempts first.</summary>
    private static IEnumerable<NodeName> NodesOf(ConnectionEnd client, NodeName? entry, ResolvedEndpoint target) =>
        (client.Node ?? entry) is { } node ? [node] : target.Instances.Select(end => end.Node).OfType<NodeName>().Distinct();

    public static IEnumerable<IpAddress> AddressesOf(ResolvedEndpoint target) => target.Service is not { } service
        ? target.Instances.SelectMany(end => end.Addresses)
        : service.Versions.SelectMany(version => version.Service.Addresses, (_, frontend) => frontend.Address)
            .Concat(service.Endpoints.Select(endpoint => endpoint.Address)).Concat(target.Address is { } named ? [named] : []);

    private static IEnumerable<(PacketProtocol, ushort)> PortsOf(ConnectionQuery connection, List<Attempt> attempts, HashSet<IpAddress> targets)
    {
        if (connection.Port is { } port)
        {
            // Use the recorded protocols, unless both ends are single pods or addresses: those specify one packet, as in fabric trace.
            var observed = attempts.Where(a =>
                PortAtTarget(a) == port && connection is { Protocol: null } and not { Source.DefaultsToPing: true, Target.DefaultsToPing: true });
            return observed.Select(attempt => (attempt.Protocol, port)).Distinct().DefaultIfEmpty((connection.Protocol ?? PacketProtocol.Tcp, port));
        }
        var protocol = connection.Protocol ?? (connection.Target.Domain is null ? PacketProtocol.Icmp : PacketProtocol.Tcp);
        var used = connection.Target.DefaultsToPing && connection.Source.DefaultsToPing ? []
            : attempts.Where(attempt => attempt.Protocol == (connection.Protocol ?? attempt.Protocol)).OrderBy(attempt => attempt.IsSuccess)
                .Select(attempt => (attempt.Protocol, PortAtTarget(attempt))).Distinct().Take(ServiceRoutePlanner.MaxPorts);
        return used.DefaultIfEmpty((protocol, protocol == PacketProtocol.Icmp ? (ushort)0 : DefaultPort));

        // Behind a host port, the record's target is the pod.
        ushort PortAtTarget(Attempt attempt) => targets.Contains(attempt.Flow.Target.Address) ? attempt.Flow.Port : attempt.RequestedPort;
    }

    /// <summary>Selects each pod's interface on the default network, unless the pod shares only a virtual network with the target.</summary>
    private static IEnumerable<ConnectionEnd> InterfacesOf(List<ConnectionEnd> clients, ResolvedEndpoint target)
    {
        var networks = target.Instances.Select(end => end.Network).DefaultIfEmpty().ToHashSet();
        var best = clients.OrderBy(client => (!networks.Contains(client.Network), client.Network is null != networks.Contains(null))).FirstOrDefault()?.Network;
        return clients.Where(client => client.Network == best);
    }

    /// <summary>The client's addresses in the IP families with recorded attempts; otherwise its first address in one of the target's families.</summary>
    private IEnumerable<IpAddress> SourcesOf(ConnectionEnd client, HashSet<IpAddress> targets, List<Attempt> used)
    {
        if (client.IsHost)
            return NodeEnds.SourcesOf(source, client, targets, used);
        var possible = client.Addresses.DistinctBy(address => address.IsV6)
            .Where(address => targets.Count == 0 || targets.Any(other => other.IsV6 == address.IsV6)).ToList();
        return possible.FindAll(address => used.Exists(attempt => attempt.Flow.Source.Address.IsV6 == address.IsV6)) is [_, ..] seen ? seen : possible.Take(1);
    }

    /// <summary>Plans a route to pods or addresses that are not behind a Service.</summary>
    private ClientRoute PlanDirect(ConnectionQuery connection, ConnectionEnd client, IpAddress from, PacketProtocol protocol, ushort port, List<Attempt> used)
    {
        var (route, target) = (new ClientRoute(client, from, protocol, port), connection.Target);
        var ends = target.Instances.Any(end => end.Network == client.Network)
            ? target.Instances.RemoveAll(end => end.Network != client.Network)
            : target.Instances;
        foreach (var end in ends.Where(end => end.Period.Overlaps(client.Period)))
        {
            var dialled = used.Select(attempt => attempt.Flow.Target).Where(other => end.Addresses.Contains(other.Address)).DistinctBy(other => other.Address);
            // A node has several addresses in a family.
            foreach (var to in dialled.Select(other => other.Address).Concat(end.Addresses).Where(address => address.IsV6 == from.IsV6).Take(1))
            {
                var packet = new PacketQuery(EndOf(client, from), EndOf(end, to), protocol, port == 0 ? null : port, connection.IsEstablished);
                route.Legs.Add(new Leg(end, end.Period.Intersect(client.Period), packet));
            }
        }
        if (ends.Any(end => end.Pod is not null || !end.Period.IsOpen && target.Domain is null))
        {
            var running = ends.Where(end => !end.Addresses.IsEmpty).ToList();
            route.Findings.AddRange(client.Period.Except(running.Select(end => end.Period)).Select(gap => NoPodFinding(target, running, gap)));
        }
        return route;

        // On a virtual network, name the pod too, because the same address may exist on several networks.
        static PacketEndpoint EndOf(ConnectionEnd end, IpAddress address) => new(end.Network is null ? null : end.Pod, address);
    }

    private Finding NoPodFinding(ResolvedEndpoint target, List<ConnectionEnd> pods, Period gap) =>
        new(Cause.NoPod, (object?)target.Address ?? target.Name,
            target.Address is null ? $"no pod of {target.Name} is running" : $"no pod has the address {target.Address}", gap)
        {
            Symptom = target.Address is null ? Symptom.NoTarget : Symptom.None,
            Evidence = pods.Where(pod => pod.Period.To <= gap.From).MaxBy(pod => pod.Period.To) is { } last
                ? [$"{last} was removed from {last.Node} at {DiagnosisText.Time(last.Period.To)}."] : [],
            Remedy = target.Address is { } address && !source.IsStaticAddress(address)
                ? new Remedy("Pod addresses are not permanent. Let the client use a name, and look it up again.")
                : new Remedy("See why no pod has started:",
                    $"kubectl get pods,events -n {DiagnosisText.ShellQuote(target.Instances[0].Namespace ?? "default")}"),
        };

    /// <summary>The node whose node port is the destination, or at which an external client's packets arrive.</summary>
    private async Task<NodeName?> FindEntryAsync(ConnectionQuery connection)
    {
        if (connection.Target is not { Service: { } service } target)
            return null;
        if (target.Address is { } named && source.OwnerOf(named) is { } owner)
            return owner.Name;
        return connection.Source.Instances is [{ Node: null, Addresses: [var client, ..] }]
            && (target.Address ?? ServiceRoutePlanner.ExternalAddressOf(service, client)) is { } address
            ? await source.FindAnnouncerAsync(address)
            : null;
    }

    /// <returns>Whether a leg that still exists was omitted.</returns>
    private bool LimitLegs(List<ClientRoute> routes, ILookup<IpAddress, IpAddress> failed)
    {
        // Among equal pairs, each client starts at a different target (its rotation), so that the kept pairs cover all clients and all targets.
        var kept = routes.SelectMany((route, number) => route.Legs.Select((leg, index) => (route, leg, Rotation: (index + number) % route.Legs.Count)))
            .OrderByDescending(p => (failed[p.route.Source].Contains(p.leg.Address), p.leg.Period.To, -p.Rotation))
            .Select(p => p.leg.Packet).Distinct().Take(maxLegs).ToHashSet();
        var isTruncated = routes.Exists(route => route.Legs.Exists(leg => leg.Period.IsOpen && !kept.Contains(leg.Packet)));
        foreach (var route in routes)
        {
            route.Legs.RemoveAll(leg => !kept.Contains(leg.Packet));
            route.Attempts.RemoveAll(p => p.Leg is { } leg && !kept.Contains(leg.Packet));
        }
        return isTruncated;
    }
}
