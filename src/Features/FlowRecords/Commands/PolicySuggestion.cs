using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>NetworkPolicies that allow the recorded traffic of a namespace's workloads, and deny all other traffic.</summary>
/// <remarks>A workload also gets a TrafficPolicy if it needs the API server, nodes or ICMP.</remarks>
/// <param name="Notes">Notes on where the policies allow more than the recorded traffic, or omit some of it.</param>
internal sealed record PolicySuggestion(ImmutableArray<JsonObject> Policies, ImmutableArray<string> Notes)
{
    /// <summary>Above this many external addresses on one port, a note warns that the list may be incomplete.</summary>
    public const int AddressWarningThreshold = 16;

    /// <summary>If more external clients use one port, it counts as public, and the rule allows all addresses.</summary>
    public const int MaxAddresses = 1000;

    private const string NamespaceLabel = "kubernetes.io/metadata.name", AllPods = "", ApiServerField = "apiServer", NodeField = "nodeSelector";

    /// <param name="isAudited">Whether the policies begin in audit mode.</param>
    /// <param name="pods">The cluster's pods with all their labels, as far as they are known.</param>
    /// <param name="isForTeam">Whether the user is namespace-scoped. Other namespaces' labels are then hidden, so rules select them as a whole.</param>
    public static PolicySuggestion Of(IReadOnlyCollection<TrafficRecord> records, string ns, bool isAudited, IEnumerable<RecordedPod> pods,
        ServiceTranslation translation, bool isForTeam = false)
    {
        var notes = new SortedSet<string>(StringComparer.Ordinal);
        var selectors = new WorkloadSelectors(records.SelectMany(r => new[] { r.Flow.Source, r.Flow.Target }), pods);
        var sides = new List<PodFlow>();
        var flows = records.Select(r => r.Flow).Where(flow => flow.Lookup is null).Distinct();
        var apiServers = flows.Where(translation.IsToApiService).Select(flow => (flow.Target.Address, flow.Port)).ToHashSet();
        foreach (var side in flows.SelectMany(flow => PodFlowsOf(flow, translation)).Where(side => side.Pod.Namespace == ns))
        {
            if (side.Flow.Verdict == TrafficVerdict.Denied)
                notes.Add($"denied traffic is omitted. To record what the workloads need, first switch to audit mode: {AuditCommand(ns)}");
            else if (side.Flow.Network is { } network)
                notes.Add($"traffic on the virtual network {network} is omitted: it needs a MultiNetworkPolicy");
            else if (side.IsClientUnknown)
                notes.Add($"clients of {side.Pod.WorkloadName} at {side.Flow.PortName} that an earlier release recorded only as a node are omitted");
            else if (!side.Flow.HasEndpoint)
                notes.Add($"connections of {side.Pod.WorkloadName} to the Service {side.Flow.Service} that reached no endpoint are omitted");
            else if (selectors.LabelsOf(side.Pod) is not { } labels)
                notes.Add($"{side.Pod.WorkloadName} has no policy, because it has no label to select it by, or only ones that change between its pods");
            else
                sides.Add(Resolve(side, labels));
        }
        var names = new HashSet<string>(StringComparer.Ordinal);
        ImmutableArray<JsonObject> policies =
        [
            .. sides.GroupBy(s => s.Pod.Labels!).OrderBy(workload => workload.Key, StringComparer.Ordinal)
                .SelectMany(workload => BuildPolicies(NameOf(workload, names), ns, workload, isAudited, selectors, notes)),
        ];
        return new PolicySuggestion(policies, [.. notes]);

        PodFlow Resolve(PodFlow side, string labels) => side with
        {
            Pod = side.Pod with { Labels = labels }, Peer = side.Peer with { Labels = LabelsOfPeer(side.Peer) }, IsToApiServer = IsToApiServer(side),
        };

        bool IsToApiServer(PodFlow side) => side is { Direction: PolicyDirection.Egress, Flow.Protocol: PortRange.Tcp, Peer.Kind: not TrafficEndKind.Pod }
            && apiServers.Contains((side.Peer.Address, side.Flow.Port));

        string? LabelsOfPeer(TrafficEnd peer) => isForTeam && peer.Namespace != ns ? AllPods : selectors.LabelsOf(peer);
    }

    public static string AuditCommand(string ns) => $"kubectl annotate namespace {ns} {Fabric.Policy.PolicyReader.Audit}=true";

    private static IEnumerable<PodFlow> PodFlowsOf(TrafficFlow flow, ServiceTranslation translation)
    {
        yield return new PodFlow(flow.Source, flow.Target, PolicyDirection.Egress, flow);
        var ingress = new PodFlow(flow.Target, flow.Source, PolicyDirection.Ingress, flow);
        var seen = translation.SeenSourceOf(flow);
        yield return seen is null ? ingress with { IsClientUnknown = true } : ingress;
        // The rule for a node covers the addresses that it has in its pod CIDR too.
        if (seen is { } address && address != flow.Source.Address && flow.Source.Kind != TrafficEndKind.Node)
            yield return ingress with { Peer = new TrafficEnd(address, TrafficEndKind.External) };
    }

    private static string NameOf(IEnumerable<PodFlow> workload, HashSet<string> taken)
    {
        var name = workload.Select(s => s.Pod.Workload!).Min(StringComparer.Ordinal)!;
        name = $"{name[..Math.Min(name.Length, 200)].TrimEnd('-', '.')}-observed";
        return Enumerable.Range(1, int.MaxValue - 1).Select(n => n == 1 ? name : $"{name}-{n}").First(taken.Add);
    }

    private static IEnumerable<JsonObject> BuildPolicies(
        string name, string ns, IGrouping<string, PodFlow> workload, bool isAudited, WorkloadSelectors selectors, SortedSet<string> notes)
    {
        var metadata = new JsonObject { ["name"] = name, ["namespace"] = ns };
        var annotations = new JsonObject();
        if (isAudited)
            annotations[Fabric.Policy.PolicyReader.Audit] = "true";
        if (DomainsOf(workload.Where(HasDomainName), note => notes.Add($"{name}: {note}")) is { Length: > 0 } domains)
            annotations[Fabric.Policy.PolicyReader.EgressDomains] = domains;
        if (annotations.Count > 0)
            metadata["annotations"] = annotations;
        var spec = new JsonObject { ["podSelector"] = Select(ns, workload.Key), ["policyTypes"] = new JsonArray("Ingress", "Egress") };
        // A pod can always reach itself, and its node can always reach it.
        var needed = workload.Where(s => !(s.Flow.IsPolicyExempt && s.Flow.Service is null) && s.Peer.Address != s.Pod.Address).ToList();
        foreach (var side in needed.Where(s => s is { Flow.Port: 0, IsIcmp: false }))
            notes.Add($"{name}: {side.Flow.PortName} with {side.Peer.WorkloadName} is omitted, because only a rule for all ports would allow it");
        var byKind = needed.Where(s => (s.Flow.Port > 0 || s.IsIcmp) && !HasDomainName(s)).ToLookup(s => s.IsIcmp || s.HostField is not null);
        if (byKind[true].Any())
        {
            var additions = new JsonObject { ["podSelector"] = Select(ns, workload.Key), ["isolate"] = new JsonArray() };
            yield return Manifest(TrafficPolicyObject.Resource, new JsonObject { ["name"] = name, ["namespace"] = ns }, additions, byKind[true]);
        }
        yield return Manifest(NetworkPolicyObject.Resource, metadata, spec, byKind[false]);

        JsonObject Manifest(ResourceKind kind, JsonObject meta, JsonObject fields, IEnumerable<PodFlow> sides)
        {
            foreach (var direction in sides.GroupBy(s => s.Direction).OrderBy(d => d.Key))
                fields[EnumNames.Of(direction.Key)] = new JsonArray([.. BuildRules([.. direction], ns, Select, note => notes.Add($"{name}: {note}"))]);
            return new JsonObject { ["apiVersion"] = kind.ApiVersion, ["kind"] = kind.Kind, ["metadata"] = meta, ["spec"] = fields };
        }

        JsonObject Select(string inNamespace, string labels) => selectors.Select(inNamespace, labels, note => notes.Add(note));
    }

    /// <summary>Whether the peer is allowed by its domain name. A name opens nothing in the cluster, and no endpoint of a Service.</summary>
    private static bool HasDomainName(PodFlow side) =>
        side is { Direction: PolicyDirection.Egress, Flow: { Port: > 0, Service: null }, Peer.Kind: TrafficEndKind.External, IsToApiServer: false }
        && side.Peer.QueriedNames.Any(DomainPattern.IsName);

    /// <summary>The value of the annotation that allows domain names.</summary>
    private static string DomainsOf(IEnumerable<PodFlow> sides, Action<string> note)
    {
        var entries = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var side in sides)
        {
            var names = side.Peer.QueriedNames.Where(DomainPattern.IsName).Order(StringComparer.Ordinal).ToArray();
            if (names.Length > 1)
                note($"{string.Join(", ", names)} share an address, so each is allowed on all its recorded ports. Remove what is not needed");
            entries.UnionWith(names.Select(name => PolicyRemedy.DomainEntry(name, side.Flow.Protocol, side.Flow.Port)));
        }

        return string.Join(", ", entries);
    }

    /// <summary>One rule for each set of ports, with all peers that use exactly these.</summary>
    private static IEnumerable<JsonObject> BuildRules(PodFlow[] sides, string ns, Func<string, string, JsonObject> select, Action<string> note)
    {
        var portsOfPeers = sides.GroupBy(s => (s.Flow.Protocol, s.Flow.Port))
            .SelectMany(port => PeersOf([.. port], note).Select(peer => (Peer: peer, Port: port.Key))).GroupBy(p => p.Peer, p => p.Port)
            .Select(peer => (Peer: peer.Key, Ports: peer.Order().ToArray()));
        foreach (var rule in portsOfPeers.GroupBy(p => string.Join(' ', p.Ports)).OrderBy(rule => rule.Key, StringComparer.Ordinal))
        {
            var peers = rule.Select(p => p.Peer).OrderBy(peer => $"{peer}", StringComparer.Ordinal).Select(peer => peer.ToJson(ns, select));
            yield return new JsonObject
            {
                [sides[0].Direction == PolicyDirection.Ingress ? "from" : "to"] = new JsonArray([.. peers]),
                ["ports"] = new JsonArray([.. rule.First().Ports.Select(p => PortOf(new ConnectionTuple(default, default, p.Protocol, p.Port)))]),
            };
        }
    }

    private static IEnumerable<Peer> PeersOf(PodFlow[] sides, Action<string> note)
    {
        foreach (var pod in sides.Select(s => s.Peer).Where(end => end.Kind == TrafficEndKind.Pod))
        {
            if (pod.Namespace is null)
                note($"the name of the pod at {pod.Address} is not known, so it is not allowed");
            else if (pod.Labels is null)
                note($"{pod.WorkloadName} has no stable label, so it is not allowed: give it one");
            else if (pod.Labels == AllPods)
                note($"for {pod.WorkloadName}, {PolicyRemedy.WarningFor(PolicyRemedy.AnyPodOf(pod.Namespace))}");
        }
        var pods = sides.Select(s => s.Peer).Where(end => end is { Namespace: not null, Labels: not null })
            .Select(end => new Peer(end.Namespace, end.Labels, null));
        var hosts = sides.Where(s => s.HostField is not null).Select(s => new Peer(null, null, null, s.HostField));
        if (sides.Any(s => s.HostField == NodeField))
            note($"{sides[0].Flow.PortName} is allowed for all nodes, because pods move between them. Add labels to the nodeSelector to narrow it");
        var addresses = sides.Where(s => s.HostField is null && s.Peer.Kind != TrafficEndKind.Pod).Select(s => s.Peer.Address).Distinct().ToArray();
        // A node aggregates addresses beyond its limit under the unspecified address.
        var areAggregated = addresses.Any(address => address.Bits == 0);
        var (isIngress, areMany) = (sides[0].Direction == PolicyDirection.Ingress, areAggregated || addresses.Length > AddressWarningThreshold);
        var isPublic = isIngress && (areAggregated || addresses.Length > MaxAddresses);
        if (isPublic)
        {
            note($"{sides[0].Flow.PortName} is open to all addresses, because its clients are too many to list");
        }
        else if (areMany && isIngress)
        {
            note($"{sides[0].Flow.PortName} is allowed only from the {addresses.Length} recorded addresses. If it has other clients, replace them by their range");
        }
        else if (areMany)
        {
            note($"{sides[0].Flow.PortName} is allowed only to the recorded addresses, which may change. With --dns-records on, names are suggested instead");
        }
        var blocks = addresses.Where(address => isPublic || address.Bits != 0).Select(address => new Cidr(address, isPublic ? 0 : address.Width));
        return pods.Concat(hosts).Concat(blocks.Select(block => new Peer(null, null, block))).Distinct();
    }

    /// <summary>Records have no ICMP types, so a rule allows pings.</summary>
    private static JsonObject PortOf(ConnectionTuple port) =>
        new() { ["protocol"] = PolicyRemedy.ProtocolName(port.Protocol), [port.IsIcmp ? "type" : "port"] = (int)port.PortOrType };

    /// <summary>A flow from the perspective of one of its pods.</summary>
    private sealed record PodFlow(TrafficEnd Pod, TrafficEnd Peer, PolicyDirection Direction, TrafficFlow Flow)
    {
        public bool IsClientUnknown { get; init; }

        public bool IsToApiServer { get; init; }

        public bool IsIcmp => Flow.Protocol is PortRange.Icmp or PortRange.Icmpv6;

        /// <summary>The field of a TrafficPolicy that names the peer; null if a NetworkPolicy can.</summary>
        public string? HostField => IsToApiServer ? ApiServerField : Peer.Kind == TrafficEndKind.Node ? NodeField : null;
    }

    private sealed record Peer(string? Namespace, string? Labels, Cidr? Block, string? HostField = null)
    {
        public JsonObject ToJson(string ownNamespace, Func<string, string, JsonObject> select)
        {
            if (HostField is not null)
                return new JsonObject { [HostField] = new JsonObject() };
            if (Block is { } block)
                return new JsonObject { ["ipBlock"] = new JsonObject { ["cidr"] = $"{block}" } };
            var json = new JsonObject();
            if (Namespace != ownNamespace)
                json["namespaceSelector"] = WorkloadSelectors.MatchLabels($"{NamespaceLabel}={Namespace}");
            if (Labels != AllPods)
                json["podSelector"] = select(Namespace!, Labels!);
            return json;
        }
    }
}
