using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Resolves names to the pods, workloads and Services that they referred to during the time range.</summary>
internal sealed class NameResolver(EvidenceSource source)
{
    private const int MaxAliases = 4;

    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    /// <exception cref="CommandException">The name is a Service or a domain, which can't be a source.</exception>
    public async Task<ResolvedEndpoint> ResolveSourceAsync(EndpointName name) => name.Address is { } address ? await ResolveAddressAsync(address)
        : await FindPodOrWorkloadAsync(name) ?? throw (name.Kind is EndpointKind.Service or EndpointKind.Domain
            ? new CommandException(ExitCode.Usage, $"{name} can only be the destination: name a pod, a workload or an address as the source")
            : await NotFoundErrorAsync(name));

    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    public async Task<ResolvedEndpoint> ResolveTargetAsync(EndpointName name, ushort? port, ImmutableArray<ConnectionEnd> clients)
    {
        if (name.Address is { } address)
            return await FindServiceByIpAsync(address, port) ?? await ResolveAddressAsync(address);
        var found = name.Kind == EndpointKind.Domain ? await ResolveDomainAsync(name.Name, name.Namespace, clients) : await ResolveObjectAsync(name);
        for (var depth = 0; depth < MaxAliases && found.Service?.Versions[^1].Service.ExternalName is { } alias; depth++)
        {
            var asked = found.ServiceName ?? found.Service.Versions[^1].Service.Name;
            found = await ResolveDomainAsync(alias.TrimEnd('.'), name.Namespace, clients) with { Name = $"{found.Name} ({alias})", ServiceName = asked };
        }
        return found;
    }

    /// <summary>The destination that a flow's client asked for.</summary>
    public async Task<ResolvedEndpoint> ResolveFlowTargetAsync(TrafficFlow flow)
    {
        if (flow.Service is { Address: null, Name: { } key } && key.Split('/') is [var ns, var name]
            && await FindServiceAsync(new EndpointName(EndpointKind.Service, ns, name)) is { } service)
            return service;
        var target = await ResolveTargetAsync(EndpointName.FromAddress(flow.RequestedAddress), flow.Service?.Port ?? flow.Port, []);
        var pod = target.Instances.LastOrDefault()?.Pod ?? (flow.Service is null && flow.Target.Pod is not null ? $"{flow.Target}" : null);
        return target with { Name = pod is not null ? Workloads.FromPodName(pod) : ToEndpoint(target.Service)?.Name ?? flow.Target.Domain
            ?? (flow is { Service: null, Target.Kind: TrafficEndKind.Node } ? $"{flow.Target}" : target.Name) };
    }

    /// <returns>Null if the cluster has none, or Services are not recorded.</returns>
    public async Task<ResolvedEndpoint?> FindClusterDnsAsync() => ToEndpoint(await TimelineAsync(source.Range));

    /// <summary>The pods of namespaces. Every node is asked, because each knows only its own.</summary>
    public Task<IEnumerable<ConnectionEnd>> ListPodsAsync(params ImmutableArray<string> namespaces) =>
        ReadPodsAsync(source.Nodes.Select(node => node.Name), namespaces, includeHostPods: false);

    /// <summary>The pods that had the address, or else the address itself.</summary>
    public async Task<ResolvedEndpoint> ResolveAddressAsync(IpAddress address)
    {
        var owner = source.OwnerOf(address)?.Name;
        var owners = source.OwnersOf(address).Select(node => node.Name).DefaultIfEmpty(source.LocalNode);
        var pods = (await source.QueryAsync(owners, EvidenceRoutes.Node, _ => source.Range)).Values.SelectMany(node => node.Pods);
        var matching = pods.Where(pod => pod.Addresses.Contains(address)).Select(pod => pod with { Addresses = [address] });
        return new ResolvedEndpoint($"{address}", [.. matching.DefaultIfEmpty(new ConnectionEnd(owner, null, [address], Period.Always))])
        {
            Address = address, DefaultsToPing = true,
        };
    }

    public async Task<ResolvedEndpoint?> FindServiceAsync(EndpointName name) =>
        name.Kind is EndpointKind.Any or EndpointKind.Service ? ToEndpoint(await TimelineAsync(name)) : null;

    private static ResolvedEndpoint? ToEndpoint(ServiceTimeline? timeline) =>
        timeline is { Versions: [.., var last] } ? new ResolvedEndpoint($"Service {last.Service.Key}", []) { Service = timeline } : null;

    private async Task<ResolvedEndpoint?> FindPodOrWorkloadAsync(EndpointName name) => await IsPodAbsentAsync(name)
        ? await FindWorkloadAsync(name) ?? await FindPodsAsync(name, useApi: true)
        : await FindPodsAsync(name, useApi: true) ?? await FindWorkloadAsync(name);

    /// <summary>Resolves a name to a pod, a Service or a workload, in that order of preference.</summary>
    private async Task<ResolvedEndpoint> ResolveObjectAsync(EndpointName name)
    {
        if (await IsPodAbsentAsync(name) && (await FindServiceAsync(name) ?? await FindWorkloadAsync(name)) is { } other)
            return other;
        return await FindPodsAsync(name, useApi: false) ?? await FindServiceAsync(name) ?? await FindWorkloadAsync(name)
            ?? await FindPodsAsync(name, useApi: true) ?? throw await NotFoundErrorAsync(name);
    }

    /// <summary>Whether a large cluster has no such pod now. Other kinds are then tried first, because finding a deleted pod queries every node.</summary>
    private async Task<bool> IsPodAbsentAsync(EndpointName name) => source.IsLargeCluster && name.Kind == EndpointKind.Any
        && await source.CurrentPodsAsync(name.Namespace) is { IsEmpty: false } pods && pods.All(pod => pod.Pod != $"{name.Namespace}/{name.Name}");

    private async Task<ResolvedEndpoint?> FindPodsAsync(EndpointName name, bool useApi)
    {
        var isPod = name.Kind is EndpointKind.Any or EndpointKind.Pod or EndpointKind.Domain;
        var key = $"{(isPod ? name.Namespace : name.KindPrefix)}/{name.Name}";
        // deploy/web may also mean the pod web in a namespace that is named deploy.
        if (!isPod && (name.KindPrefix is null || source.IsLargeCluster && (await source.CurrentPodsAsync(name.KindPrefix)).IsEmpty))
            return null;
        var isHidden = source.Team?.Owns(key) == false;
        ImmutableArray<ConnectionEnd> pods = [.. (await CandidatesAsync(name, isPod && useApi, IsNamed)).Where(IsNamed)];
        return pods.IsEmpty ? null : new ResolvedEndpoint(pods[0].Pod!, [.. pods.Select(pod => pod.AsSeenByRules())])
        {
            DefaultsToPing = name.Kind != EndpointKind.Pod && !isHidden && !pods[0].IsHost,
        };

        // A team (a namespace-scoped user) sees another namespace's pods only under their workload's name.
        bool IsNamed(ConnectionEnd pod) => pod.Pod == key || isHidden && pod.Pod == Workloads.FromPodName(key);
    }

    private async Task<ResolvedEndpoint?> FindWorkloadAsync(EndpointName name)
    {
        if (name.Kind == EndpointKind.Node)
            return await NodeEnds.FindAsync(source, name);
        if (name.Kind is EndpointKind.Pod or EndpointKind.Service or EndpointKind.Domain)
            return null;
        ImmutableArray<ConnectionEnd> pods = [.. (await CandidatesAsync(name, useApi: true, Belongs)).Where(Belongs)];
        return pods.IsEmpty ? null : new ResolvedEndpoint($"{name}", [.. pods.Select(pod => pod.AsSeenByRules())]);

        bool Belongs(ConnectionEnd pod) => pod.Namespace == name.Namespace && pod.Pod!.Split('/')[1] is var podName
            && (source.IsHidden(name.Namespace) ? podName == name.Name : PodNames.BelongsTo(podName, name.Kind, name.Name));
    }

    /// <summary>Lists recorded pods. The API server may add those of unresponsive nodes, host-network pods, and pods that never started.</summary>
    private async Task<IEnumerable<ConnectionEnd>> CandidatesAsync(EndpointName name, bool useApi, Func<ConnectionEnd, bool> filter)
    {
        var nodes = await NodesToSearchAsync(name, filter);
        var recorded = (await ReadPodsAsync(nodes, name.KindPrefix is { } prefix ? [name.Namespace, prefix] : [name.Namespace], includeHostPods: true))
            .ToList();
        if (!useApi || source.MissingNodes.Count == 0 && recorded.Any(filter))
            return recorded;
        var current = (await source.CurrentPodsAsync(name.Namespace)).Where(pod => !(pod.Period.From > source.Range.Until));
        return recorded.Concat(current.ExceptBy(recorded.Select(pod => (pod.Node, pod.Pod)), pod => (pod.Node, pod.Pod)));
    }

    /// <summary>
    /// The nodes to search. A large cluster uses the archive's index. Without an archive, the current pods' nodes suffice, unless a pod may have been
    /// replaced during the time range.
    /// </summary>
    private async Task<IEnumerable<NodeName>> NodesToSearchAsync(EndpointName name, Func<ConnectionEnd, bool> filter)
    {
        var current = source.IsLargeCluster ? (await source.CurrentPodsAsync(name.Namespace)).Where(filter).ToList() : [];
        if (source.IsLargeCluster && await source.FindPodsAsync(name.Namespace, name.Name) is [_, ..] indexed)
            return indexed.Union(current.Select(pod => pod.Node).OfType<NodeName>()).Intersect(source.Nodes.Select(node => node.Name));
        return current.Count > 0 && current.TrueForAll(pod => pod.Period.From < source.Range.Since)
            ? current.Select(pod => pod.Node).OfType<NodeName>()
            : source.Nodes.Select(node => node.Name);
    }

    private async Task<IEnumerable<ConnectionEnd>> ReadPodsAsync(IEnumerable<NodeName> nodes, ImmutableArray<string> namespaces, bool includeHostPods) =>
        (await source.QueryAsync(nodes, EvidenceRoutes.Pods, _ => source.Range with { Namespaces = namespaces })).Values
        .SelectMany(result => result.Pods.Concat(includeHostPods ? result.HostPods ?? [] : []));

    private async Task<ResolvedEndpoint?> FindServiceByIpAsync(IpAddress address, ushort? port)
    {
        // If the port is a node port, an unknown address may be a node's, on another NIC or in another IP family. So ask the nodes for all addresses.
        if (source.OwnerOf(address) is null && port is not null && ToEndpoint(await TimelineAsync(source.Range with { Port = port })) is not null)
            await source.ReadAllAddressesAsync();
        var owner = source.OwnerOf(address);
        if (owner is not null && (port is null || !owner.HasAddress(address)))
            return null;
        // Services may share a LoadBalancer IP, and a node's address may be an external IP.
        var query = source.Range with { Addresses = [address], Port = port };
        var found = ToEndpoint(await TimelineAsync(query))
            ?? ToEndpoint(await TimelineAsync(owner is null ? query with { Port = null } : query with { Addresses = [] }));
        if (found is null)
            return null;
        // For a namespace-scoped user, another namespace's Service has its ClusterIP as its name.
        return found with { Address = address, Name = found.Name.EndsWith($"/{address}", StringComparison.Ordinal) ? found.Name : $"{found.Name} at {address}" };
    }

    /// <summary>Follows a pod's search list: its own namespace, the other namespaces, and then the name as it is.</summary>
    private async Task<ResolvedEndpoint> ResolveDomainAsync(string domain, string ns, ImmutableArray<ConnectionEnd> clients)
    {
        var labels = domain.Split('.');
        var isClusterName = labels is [_] or [_, _, "svc"] or [_, _, _, "svc"] or [.., "svc", "cluster", "local"];
        EndpointName[] candidates = labels switch
        {
            [var service] => [new(EndpointKind.Service, ns, service)],
            [var service, var serviceNs, "svc", ..] => [new(EndpointKind.Service, serviceNs, service)],
            [var first, var second] => [new(EndpointKind.Service, second, first)],
            [var pod, _, var serviceNs, "svc", ..] => [new(EndpointKind.Pod, serviceNs, pod)],
            _ => [],
        };
        // A StatefulSet's pod has a name below its headless Service.
        if (labels is [var host, var parent, ..] and { Length: <= 3 } && (labels.ElementAtOrDefault(2) ?? ns) is var podNs
            && await FindServiceAsync(new EndpointName(EndpointKind.Service, podNs, parent)) is not null)
            candidates = [new(EndpointKind.Pod, podNs, host), .. candidates];
        foreach (var candidate in candidates)
        {
            if ((await FindServiceAsync(candidate) ?? await FindPodsAsync(candidate, useApi: true)) is { } found)
                return found with { Domain = domain, Name = domain };
        }
        return isClusterName && candidates is [var unknown, ..] ? throw await NotFoundErrorAsync(unknown) : await ResolveExternalAsync(domain, clients);
    }

    private async Task<ResolvedEndpoint> ResolveExternalAsync(string domain, ImmutableArray<ConnectionEnd> clients)
    {
        var pods = clients.Select(client => client.Pod).ToHashSet();
        var nodes = await source.QueryAsync(clients.Select(client => client.Node).OfType<NodeName>(), EvidenceRoutes.Name,
            _ => source.Range with { Name = domain });
        var answers = nodes.Values.SelectMany(node => node.Answers).Where(answer => pods.Contains(answer.Pod)).ToList();
        var note = (string?)null;
        if (answers.Count == 0)
        {
            answers = [.. (await source.ResolveDnsAsync(domain)).Select(address => new ResolvedAddress("", address, Period.Always))];
            note = $"No DNS answer for {domain} was recorded, "
                + (answers.Count == 0 ? "and this command found no address for it" : "so the addresses that it has now were used")
                + ". With --dns-records on, the agents record all answers.";
        }
        if (answers.Count > 0 && await FindServiceByIpAsync(answers.MinBy(answer => answer.Address.IsV6)!.Address, null) is { } service)
            return service with { Name = $"{domain} ({service.Name})", Domain = domain, Note = note };
        var ends = answers.GroupBy(answer => answer.Address, answer => answer.Period).Select(periods =>
            new ConnectionEnd(source.OwnerOf(periods.Key)?.Name, null, [periods.Key], new Period(periods.Min(p => p.From), periods.Max(p => p.To))));
        return new ResolvedEndpoint(domain, [.. ends]) { Domain = domain, Note = note };
    }

    public Task<ServiceTimeline?> TimelineAsync(EndpointName name) => TimelineAsync(source.Range with { Namespaces = [name.Namespace], Name = name.Name });

    /// <summary>Reads a Service's history from the local node if that covers the whole range, and otherwise from the node with the longest history.</summary>
    private async Task<ServiceTimeline?> TimelineAsync(EvidenceQuery query)
    {
        var nearest = await source.QueryAsync(source.LocalNode, EvidenceRoutes.Service, query);
        if (nearest?.RecordedSince <= query.Since)
            return nearest;
        var others = await source.QueryAsync(source.Nodes.Select(node => node.Name).Distinct().Order().Take(ServiceRecorders.MaxRecorders),
            EvidenceRoutes.Service, _ => query);
        return others.Values.Where(other => other.RecordedSince?.AddMinutes(1) < (nearest?.RecordedSince ?? DateTimeOffset.MaxValue))
            .MinBy(other => other.RecordedSince) ?? nearest;
    }

    private IEnumerable<string> MissingEvidence() =>
        source.MissingNodes.OrderBy(node => node.Key).Take(3).Select(node => $"It may be on {node.Key}: {node.Value}.")
            .Concat(source.Gaps.Take(3).Select(gap => gap.Text));

    private async Task<UnknownNameException> NotFoundErrorAsync(EndpointName name)
    {
        if (name.Kind == EndpointKind.Node)
            return NodeEnds.NotFound(source, name);
        if (source.IsHidden(name.Namespace))
        {
            var unknown = $"no connection between namespace {source.Team!.Namespace} and {name} is known since {DiagnosisText.Time(source.Range.Since)}.";
            return new UnknownNameException(string.Join(' ', [unknown, .. MissingEvidence(), "Check the name and --since."])) { IsHidden = true };
        }

        var pods = (await ListPodsAsync(source.Nodes.Length <= ServiceRecorders.SmallClusterMaxNodes ? [] : [name.Namespace]))
            .Select(pod => pod.Pod).OfType<string>().ToList();
        var services = await TimelineAsync(name);
        var knownNames = pods.Select(Workloads.FromPodName).Concat(name.Kind is EndpointKind.Any or EndpointKind.Pod ? pods : [])
            .Concat((services?.Suggestions ?? []).Concat(services?.Versions.Select(v => v.Service.Key) ?? [])
                .Select(key => key.Replace("/", "/svc/", StringComparison.Ordinal)));
        var description = name.Kind switch
        {
            EndpointKind.Any => $"pod, workload or Service {name}",
            EndpointKind.Pod => $"pod {name}",
            EndpointKind.Service => $"{name}",
            _ => $"pod of {name}",
        };
        string?[] sentences =
        [
            $"no {description} is known since {DiagnosisText.Time(source.Range.Since)}.",
            .. MissingEvidence(),
            UnknownNameException.FindSimilarNames(name.Name, knownNames) is [_, ..] similar
                ? $"Did you mean {DiagnosisText.List(similar, "or")}?"
                : "Check the name, -n and --since.",
            name.Kind == EndpointKind.Service && services?.RecordedSince is null ? "No node has recorded Services." : null,
        ];
        return new UnknownNameException(string.Join(' ', sentences.OfType<string>()));
    }
}
