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
    /// <exception cref="CommandException">It can't be a source.</exception>
    public async Task<Party> SourceAsync(EndName name) => name.Address is { } address ? await AddressAsync(address)
        : await PodOrWorkloadAsync(name) ?? throw (name.Kind is EndKind.Service or EndKind.Domain
            ? new CommandException(ExitCode.Usage, $"{name} can only be the destination: name a pod, a workload or an address as the source")
            : await UnknownAsync(name));

    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    public async Task<Party> TargetAsync(EndName name, ushort? port, ImmutableArray<ConnectionEnd> clients)
    {
        if (name.Address is { } address)
            return await ServiceAtAsync(address, port) ?? await AddressAsync(address);
        var found = name.Kind == EndKind.Domain ? await DomainAsync(name.Name, name.Namespace, clients) : await ObjectAsync(name);
        for (var depth = 0; depth < MaxAliases && found.Service?.Versions[^1].Service.ExternalName is { } alias; depth++)
            found = await DomainAsync(alias.TrimEnd('.'), name.Namespace, clients) with { Name = $"{found.Name} ({alias})" };
        return found;
    }

    /// <summary>The destination that a flow's client asked for.</summary>
    public async Task<Party> TargetOfAsync(TrafficFlow flow)
    {
        if (flow.Service is { Address: null, Name: { } key } && key.Split('/') is [var ns, var name]
            && await ServiceAsync(new EndName(EndKind.Service, ns, name)) is { } service)
            return service;
        var target = await TargetAsync(EndName.At(flow.RequestedAddress), flow.Service?.Port ?? flow.Port, []);
        var pod = target.Ends.LastOrDefault()?.Pod ?? (flow.Service is null && flow.Target.Pod is not null ? $"{flow.Target}" : null);
        return target with { Name = pod is not null ? Workloads.OfPodName(pod) : AsParty(target.Service)?.Name ?? flow.Target.Domain ?? target.Name };
    }

    /// <returns>Null if the cluster has none, or Services are not recorded.</returns>
    public async Task<Party?> ClusterDnsAsync() => AsParty(await TimelineAsync(source.Range));

    /// <summary>The pods of namespaces. Every node is asked, because each knows only its own.</summary>
    public Task<IEnumerable<ConnectionEnd>> PodsInAsync(params ImmutableArray<string> namespaces) =>
        PodsOnAsync(source.Nodes.Select(node => node.Name), namespaces);

    /// <summary>The pods that had the address, or else the address itself.</summary>
    public async Task<Party> AddressAsync(IpAddress address)
    {
        var owner = source.OwnerOf(address)?.Name;
        var owners = source.OwnersOf(address).Select(node => node.Name).DefaultIfEmpty(source.Home);
        var pods = (await source.AskAsync(owners, EvidenceRoutes.Node, _ => source.Range)).Values.SelectMany(node => node.Pods);
        var matching = pods.Where(pod => pod.Addresses.Contains(address)).Select(pod => pod with { Addresses = [address] });
        return new Party($"{address}", [.. matching.DefaultIfEmpty(new ConnectionEnd(owner, null, [address], Period.Always))])
        {
            Address = address, DefaultsToPing = true,
        };
    }

    public async Task<Party?> ServiceAsync(EndName name) => name.Kind is EndKind.Any or EndKind.Service ? AsParty(await TimelineAsync(name)) : null;

    private static Party? AsParty(ServiceTimeline? timeline) =>
        timeline is { Versions: [.., var last] } ? new Party($"Service {last.Service.Key}", []) { Service = timeline } : null;

    private async Task<Party?> PodOrWorkloadAsync(EndName name) => await IsNoCurrentPodAsync(name)
        ? await WorkloadAsync(name) ?? await PodsAsync(name, asksApi: true)
        : await PodsAsync(name, asksApi: true) ?? await WorkloadAsync(name);

    /// <summary>Resolves a name to a pod, a Service or a workload, in that order of preference.</summary>
    private async Task<Party> ObjectAsync(EndName name)
    {
        if (await IsNoCurrentPodAsync(name) && (await ServiceAsync(name) ?? await WorkloadAsync(name)) is { } other)
            return other;
        return await PodsAsync(name, asksApi: false) ?? await ServiceAsync(name) ?? await WorkloadAsync(name) ?? await PodsAsync(name, asksApi: true)
            ?? throw await UnknownAsync(name);
    }

    /// <summary>Whether a large cluster has no such pod now. Other kinds are then tried first, because finding a deleted pod queries every node.</summary>
    private async Task<bool> IsNoCurrentPodAsync(EndName name) => source.IsLarge && name.Kind == EndKind.Any
        && await source.CurrentPodsAsync(name.Namespace) is { IsEmpty: false } pods && pods.All(pod => pod.Pod != $"{name.Namespace}/{name.Name}");

    private async Task<Party?> PodsAsync(EndName name, bool asksApi)
    {
        var isPod = name.Kind is EndKind.Any or EndKind.Pod or EndKind.Domain;
        var key = $"{(isPod ? name.Namespace : name.Prefix)}/{name.Name}";
        // In deploy/web, the kind may also be the name of a namespace.
        if (!isPod && (name.Prefix is null || source.IsLarge && (await source.CurrentPodsAsync(name.Prefix)).IsEmpty))
            return null;
        var isHidden = source.Team?.Owns(key) == false;
        ImmutableArray<ConnectionEnd> pods = [.. (await CandidatesAsync(name, isPod && asksApi, IsNamed)).Where(IsNamed)];
        return pods.IsEmpty ? null : new Party(pods[0].Pod!, pods) { DefaultsToPing = name.Kind != EndKind.Pod && !isHidden };

        // A team (a namespace-scoped user) sees another namespace's pods only under their workload's name.
        bool IsNamed(ConnectionEnd pod) => pod.Pod == key || isHidden && pod.Pod == Workloads.OfPodName(key);
    }

    private async Task<Party?> WorkloadAsync(EndName name)
    {
        if (name.Kind is EndKind.Pod or EndKind.Service or EndKind.Domain)
            return null;
        ImmutableArray<ConnectionEnd> pods = [.. (await CandidatesAsync(name, asksApi: true, Belongs)).Where(Belongs)];
        return pods.IsEmpty ? null : new Party($"{name}", pods);

        bool Belongs(ConnectionEnd pod) => pod.Namespace == name.Namespace && pod.Pod!.Split('/')[1] is var own
            && (source.IsHidden(name.Namespace) ? own == name.Name : PodNames.BelongsTo(own, name.Kind, name.Name));
    }

    /// <summary>Lists recorded pods. The API server may add those of unresponsive nodes, host-network pods, and pods that never started.</summary>
    private async Task<IEnumerable<ConnectionEnd>> CandidatesAsync(EndName name, bool asksApi, Func<ConnectionEnd, bool> isWanted)
    {
        var nodes = await NodesWithAsync(name, isWanted);
        var recorded = (await PodsOnAsync(nodes, name.Prefix is { } prefix ? [name.Namespace, prefix] : [name.Namespace])).ToList();
        if (!asksApi || source.Missing.Count == 0 && recorded.Any(isWanted))
            return recorded;
        var current = (await source.CurrentPodsAsync(name.Namespace)).Where(pod => !(pod.Period.From > source.Range.Until));
        return recorded.Concat(current.ExceptBy(recorded.Select(pod => (pod.Node, pod.Pod)), pod => (pod.Node, pod.Pod)));
    }

    /// <summary>
    /// The nodes to search. A large cluster uses the archive's index. Without an archive, the current pods' nodes suffice, unless a pod may have been
    /// replaced during the time range.
    /// </summary>
    private async Task<IEnumerable<NodeName>> NodesWithAsync(EndName name, Func<ConnectionEnd, bool> isWanted)
    {
        var current = source.IsLarge ? (await source.CurrentPodsAsync(name.Namespace)).Where(isWanted).ToList() : [];
        if (source.IsLarge && await source.FindPodsAsync(name.Namespace, name.Name) is [_, ..] indexed)
            return indexed.Union(current.Select(pod => pod.Node).OfType<NodeName>()).Intersect(source.Nodes.Select(node => node.Name));
        return current.Count > 0 && current.TrueForAll(pod => pod.Period.From < source.Range.Since)
            ? current.Select(pod => pod.Node).OfType<NodeName>()
            : source.Nodes.Select(node => node.Name);
    }

    private async Task<IEnumerable<ConnectionEnd>> PodsOnAsync(IEnumerable<NodeName> nodes, ImmutableArray<string> namespaces) =>
        (await source.AskAsync(nodes, EvidenceRoutes.Pods, _ => source.Range with { Namespaces = namespaces })).Values.SelectMany(answer => answer.Pods);

    private async Task<Party?> ServiceAtAsync(IpAddress address, ushort? port)
    {
        // A node port is also reachable on a node's other NICs, and in its other IP family.
        if (source.OwnerOf(address) is null && port is not null && AsParty(await TimelineAsync(source.Range with { Port = port })) is not null)
            await source.ReadAllAddressesAsync();
        var owner = source.OwnerOf(address);
        if (owner is not null && (port is null || !owner.Has(address)))
            return null;
        // Services may share a LoadBalancer IP, and a node's address may be an external IP.
        var query = source.Range with { Addresses = [address], Port = port };
        var found = AsParty(await TimelineAsync(query))
            ?? AsParty(await TimelineAsync(owner is null ? query with { Port = null } : query with { Addresses = [] }));
        if (found is null)
            return null;
        // For a namespace-scoped user, another namespace's Service has its ClusterIP as its name.
        return found with { Address = address, Name = found.Name.EndsWith($"/{address}", StringComparison.Ordinal) ? found.Name : $"{found.Name} at {address}" };
    }

    /// <summary>Follows a pod's search list: its own namespace, the other namespaces, and then the name as it is.</summary>
    private async Task<Party> DomainAsync(string domain, string ns, ImmutableArray<ConnectionEnd> clients)
    {
        var labels = domain.Split('.');
        var isOfCluster = labels is [_] or [_, _, "svc"] or [_, _, _, "svc"] or [.., "svc", "cluster", "local"];
        EndName[] meanings = labels switch
        {
            [var service] => [new(EndKind.Service, ns, service)],
            [var service, var own, "svc", ..] => [new(EndKind.Service, own, service)],
            [var first, var second] => [new(EndKind.Service, second, first)],
            [var pod, _, var own, "svc", ..] => [new(EndKind.Pod, own, pod)],
            _ => [],
        };
        // A StatefulSet's pod has a name below its headless Service.
        if (labels is [var host, var parent, ..] and { Length: <= 3 } && (labels.ElementAtOrDefault(2) ?? ns) is var home
            && await ServiceAsync(new EndName(EndKind.Service, home, parent)) is not null)
            meanings = [new(EndKind.Pod, home, host), .. meanings];
        foreach (var meaning in meanings)
        {
            if ((await ServiceAsync(meaning) ?? await PodsAsync(meaning, asksApi: true)) is { } found)
                return found with { Domain = domain, Name = domain };
        }
        return isOfCluster && meanings is [var unknown, ..] ? throw await UnknownAsync(unknown) : await ExternalAsync(domain, clients);
    }

    private async Task<Party> ExternalAsync(string domain, ImmutableArray<ConnectionEnd> clients)
    {
        var pods = clients.Select(client => client.Pod).ToHashSet();
        var nodes = await source.AskAsync(clients.Select(client => client.Node).OfType<NodeName>(), EvidenceRoutes.Name,
            _ => source.Range with { Name = domain });
        var answers = nodes.Values.SelectMany(node => node.Answers).Where(answer => pods.Contains(answer.Pod)).ToList();
        var note = (string?)null;
        if (answers.Count == 0)
        {
            answers = [.. (await source.LookUpAsync(domain)).Select(address => new ResolvedAddress("", address, Period.Always))];
            note = $"No DNS answer for {domain} was recorded, "
                + (answers.Count == 0 ? "and this command found no address for it" : "so the addresses that it has now were used")
                + ". With --dns-records on, the agents record all answers.";
        }
        if (answers.Count > 0 && await ServiceAtAsync(answers.MinBy(answer => answer.Address.IsV6)!.Address, null) is { } own)
            return own with { Name = $"{domain} ({own.Name})", Domain = domain, Note = note };
        var ends = answers.GroupBy(answer => answer.Address, answer => answer.Period).Select(same =>
            new ConnectionEnd(source.OwnerOf(same.Key)?.Name, null, [same.Key], new Period(same.Min(p => p.From), same.Max(p => p.To))));
        return new Party(domain, [.. ends]) { Domain = domain, Note = note };
    }

    private Task<ServiceTimeline?> TimelineAsync(EndName name) => TimelineAsync(source.Range with { Namespaces = [name.Namespace], Name = name.Name });

    /// <summary>Reads a Service's history from the nearest node if that covers the whole range, and otherwise from the node with the longest history.</summary>
    private async Task<ServiceTimeline?> TimelineAsync(EvidenceQuery query)
    {
        var nearest = await source.AskAsync(source.Home, EvidenceRoutes.Service, query);
        if (nearest?.RecordedSince <= query.Since)
            return nearest;
        var others = await source.AskAsync(source.Nodes.Select(node => node.Name).Distinct().Order().Take(ServiceRecorders.Count),
            EvidenceRoutes.Service, _ => query);
        return others.Values.Where(other => other.RecordedSince?.AddMinutes(1) < (nearest?.RecordedSince ?? DateTimeOffset.MaxValue))
            .MinBy(other => other.RecordedSince) ?? nearest;
    }

    private IEnumerable<string> MissingEvidence() =>
        source.Missing.OrderBy(node => node.Key).Take(3).Select(node => $"It may be on {node.Key}: {node.Value}.").Concat(source.Gaps.Take(3));

    private async Task<UnknownNameException> UnknownAsync(EndName name)
    {
        if (source.IsHidden(name.Namespace))
        {
            var unknown = $"no connection between namespace {source.Team!.Namespace} and {name} is known since {Wording.Time(source.Range.Since)}.";
            return new UnknownNameException(string.Join(' ', [unknown, .. MissingEvidence(), "Check the name and --since."])) { IsHidden = true };
        }

        var pods = (await PodsInAsync(source.Nodes.Length <= ServiceRecorders.AllUpTo ? [] : [name.Namespace]))
            .Select(pod => pod.Pod).OfType<string>().ToList();
        var services = await TimelineAsync(name);
        var known = pods.Select(Workloads.OfPodName).Concat(name.Kind is EndKind.Any or EndKind.Pod ? pods : [])
            .Concat((services?.Others ?? []).Concat(services?.Versions.Select(v => v.Service.Key) ?? [])
                .Select(key => key.Replace("/", "/svc/", StringComparison.Ordinal)));
        var what = name.Kind switch
        {
            EndKind.Any => $"pod, workload or Service {name}",
            EndKind.Pod => $"pod {name}",
            EndKind.Service => $"{name}",
            _ => $"pod of {name}",
        };
        string?[] sentences =
        [
            $"no {what} is known since {Wording.Time(source.Range.Since)}.",
            .. MissingEvidence(),
            UnknownNameException.Similar(name.Name, known) is [_, ..] similar
                ? $"Did you mean {Wording.List(similar, "or")}?"
                : "Check the name, -n and --since.",
            name.Kind == EndKind.Service && services?.RecordedSince is null ? "No node has recorded Services." : null,
        ];
        return new UnknownNameException(string.Join(' ', sentences.OfType<string>()));
    }
}
