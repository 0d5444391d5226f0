using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Fabric.FlowRecords;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Two nodes with objects in a simulated API server and made-up flow records, and the real evaluation.</summary>
/// <param name="isV6">The IP family of the connections. Pods and Services have both.</param>
internal sealed class ChangeLab(bool isV6 = false) : IClusterRecords
{
    public const string Shop = "shop", NodeA = "node-a", NodeB = "node-b";

    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2027, 1, 5, 12, 0, 0, TimeSpan.Zero));
    private readonly Dictionary<string, TrafficEnd> _pods = [];
    private readonly List<(NodeName Node, RecordedPod Pod)> _recordedPods = [];
    private readonly List<TrafficRecord> _records = [];
    private readonly HashSet<TrafficFlow> _open = [];
    private int _lastHost = 10;

    public DateTimeOffset Now => _time.GetUtcNow();

    public ServiceScope Proxy { get; set; }

    public int PolicyBudget { get; init; } = 50_000;

    /// <summary>Changes what a node supplies.</summary>
    public Func<NodeRequests, NodeRequests> Supply { get; set; } = node => node;

    public ImmutableArray<NodeName> Departed { get; set; } = [];

    public ApiState Api => field ??= Start();

    public static string Text(ChangeFinding finding) => $"{EnumNames.Of(finding.Effect)} {finding.Route()}";

    public IpAddress Address(string v4, string v6) => IpAddress.Parse(isV6 ? v6 : v4);

    public IpAddress External(int host) => Address($"198.51.100.{host}", $"2001:db8:100::{host}");

    /// <summary>Applies manifests. Each Service gets ClusterIPs, and each workload its pods, on the nodes in turn.</summary>
    public ChangeLab Install(string manifests, string ns = Shop)
    {
        foreach (var manifest in new ManifestReader("-f").Add("installed", manifests).ReadObjects(ns))
        {
            Api.LoadText(manifest.Json.GetRawText(), manifest.Id.Namespace ?? ns);
            if (manifest.Id.Kind == EvaluatedKind.Service)
                Allocate(manifest);
            if (manifest.Id.Kind is EvaluatedKind.Deployment or EvaluatedKind.StatefulSet or EvaluatedKind.DaemonSet)
                StartPods(manifest);
        }
        return this;
    }

    /// <summary>A pod without a controller.</summary>
    /// <param name="extra">Further fields of its metadata.</param>
    public TrafficEnd AddPod(string name, string labels, string node = NodeA, string ns = Shop, int? host = null, string spec = "{}", string extra = "")
    {
        var (number, index) = (host ?? ++_lastHost, node == NodeA ? 1 : 2);
        IpAddress[] addresses = [IpAddress.Parse($"10.244.{index}.{number}"), IpAddress.Parse($"fd00:244:{index}::{number}")];
        var podSpec = System.Text.Json.Nodes.JsonNode.Parse(spec)!.AsObject();
        (podSpec["nodeName"], podSpec["containers"]) = (node, podSpec["containers"]?.DeepClone()
            ?? System.Text.Json.Nodes.JsonNode.Parse("""[{"name": "main"}]"""));
        var all = Workloads.ParseSelector(labels);
        var labelsJson = string.Join(", ", all.Select(label => $"\"{label.Key}\": \"{label.Value}\""));
        Api.LoadText($$"""{apiVersion: v1, kind: Pod, metadata: {name: {{name}}, labels: { {{labelsJson}} }{{extra}} }, spec: {{podSpec.ToJsonString()}} }""",
            ns);
        Patch(PodObject.Resource, ns, name, $$"""{"status": {"phase": "Running", "podIPs": [{"ip": "{{addresses[0]}}"}, {"ip": "{{addresses[1]}}"}]} }""",
            "status");
        _recordedPods.Add((new NodeName(node),
            new RecordedPod(ns, name, all, [.. addresses], ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], Now, Now)));
        var end = new TrafficEnd(addresses[isV6 ? 1 : 0], TrafficEndKind.Pod, new NodeName(node))
        {
            Namespace = ns, Pod = name, Workload = Workloads.NameOf(name, all), Labels = Workloads.SelectorOf(all),
        };
        _pods.TryAdd(end.WorkloadName, end);
        return _pods[$"{end}"] = end;
    }

    public void DeletePod(TrafficEnd pod)
    {
        Patch(PodObject.Resource, pod.Namespace, pod.Pod!, """{"status": {"phase": "Succeeded"}}""", "status");
        new SimulatedKubernetesApi(Api).DeleteAsync(PodObject.Resource, pod.Namespace, pod.Pod!, null, default).GetAwaiter().GetResult();
    }

    public void Pass(TimeSpan time) => _time.Advance(time);

    /// <summary>A pod, or the first pod of a workload: <c>NAME</c> in the shop, or <c>NAMESPACE/NAME</c>.</summary>
    public TrafficEnd Pod(string name) => _pods[name.Contains('/', StringComparison.Ordinal) ? name : $"{Shop}/{name}"];

    public TrafficEnd Outside(int host) => new(External(host), TrafficEndKind.External);

    /// <summary>Records a connection as the nodes of both ends do. The server's node does not know the Service.</summary>
    /// <param name="entry">The node at which an external client enters; the server's unless given.</param>
    public ChangeLab Record(TrafficFlow flow, bool isOpen = true, string? entry = null, TrafficOutcomes outcomes = default, int attempts = 1)
    {
        var isForwarded = entry is not null && flow.Source.Kind != TrafficEndKind.Pod;
        var node = isForwarded ? new NodeName(entry!) : flow.Source.Node ?? flow.Target.Node!.Value;
        _records.Add(new TrafficRecord(Now, Now, node, 1, flow, new TrafficCounts(attempts)) { Outcomes = outcomes });
        var seen = flow.TranslatedSource is { } gateway ? new TrafficEnd(gateway, TrafficEndKind.Node, node) : flow.Source;
        var copy = new TrafficFlow(seen, flow.Target with { Domain = null, OtherDomains = null }, flow.Protocol, flow.Port) { Network = flow.Network };
        if (flow.Target is { Kind: TrafficEndKind.Pod, Node: { } other } && other != node)
            _records.Add(_records[^1] with { Node = other, Flow = copy });
        if (isOpen)
            _open.UnionWith([flow, copy]);
        return this;
    }

    public ChangeLab Connect(string client, string server, ushort port, bool isOpen = true) =>
        Record(new TrafficFlow(Pod(client), Pod(server), PortRange.Tcp, port), isOpen);

    /// <summary>Records a connection to a Service's ClusterIP.</summary>
    public ChangeLab Call(string client, string service, ushort port, string endpoint, ushort targetPort, byte protocol = PortRange.Tcp,
        TrafficOutcomes outcomes = default, int attempts = 1)
    {
        var name = service.Contains('/', StringComparison.Ordinal) ? service : $"{Shop}/{service}";
        var clusterIp = IpAddress.Parse(Get(name).Spec!.ClusterIPs!.Value[isV6 ? 1 : 0]);
        var flow = new TrafficFlow(Pod(client), Pod(endpoint), protocol, targetPort) { Service = new TrafficService(name, clusterIp, port) };
        return Record(flow, isOpen: false, outcomes: outcomes, attempts: attempts);
    }

    public ServiceObject Get(string service) => new SimulatedKubernetesApi(Api)
        .GetAsync(ServiceObject.Resource, service.Split('/')[0], service.Split('/')[1], default).GetAwaiter().GetResult();

    public void Patch<T>(ResourceKind<T> kind, string? ns, string name, string patch, string? subresource = null)
        where T : class, IApiObject => new SimulatedKubernetesApi(Api)
            .PatchAsync(kind, ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch)), subresource, default).GetAwaiter().GetResult();

    public async Task<WhatIfResult> PredictAsync(string manifests, string? previous = null, string[]? deleted = null, string[]? drained = null,
        bool asTeam = false, string ns = Shop, bool enforces = false)
    {
        var proposed = manifests.Length == 0 ? new ManifestReader("-f") : new ManifestReader("-f").Add("new.yaml", manifests);
        var change = ManifestComparison.Compare(ns, proposed, previous is null ? null : new ManifestReader("--base").Add("old.yaml", previous), deleted ?? [], drained ?? []);
        change = change with { Enforces = enforces };
        var sent = JsonSerializer.Deserialize(JsonSerializer.Serialize(change, WhatIfJson.Default.ProposedChange), WhatIfJson.Default.ProposedChange)!;
        using var evaluator = new ChangeEvaluator(new SimulatedKubernetesApi(Api), this, _time);
        return await evaluator.PredictAsync(sent, Now - ProposedChange.DefaultPeriod, asTeam ? new TeamView(Shop, default) : null, default);
    }

    /// <summary>Evaluates the records as those of the last release, with the input and the result in JSON.</summary>
    public async Task<UpgradeResult> ReviewUpgradeAsync()
    {
        IClusterRecords cluster = this;
        var since = Now - ProposedChange.DefaultPeriod;
        var members = (await cluster.ReadLayoutAsync()).Nodes
            .Select(node => new MemberEntry(new NodeName(node.Name), "", 1, "up", "", since, "0.1.0", node.Addresses, node.PodCidrs, false, false, false));
        var nodes = (await cluster.ReadAsync(new RequestQuery(since, null, Limit: 0), default)).Nodes;
        var traffic = ClusterTraffic.Of([new TrafficResult(new NodeName(NodeA), [.. _records], 0, [], [])], [], TrafficFilter.All);
        var input = new UpgradeInput(Now, since, await ClusterSnapshot.ReadAsync(new SimulatedKubernetesApi(Api), default), [.. members],
            [Cidr.Parse("10.96.0.0/16"), Cidr.Parse("fd00:96::/112")], nodes, UpgradeInput.PassedRecordsOf(traffic), []);
        var sent = JsonSerializer.Deserialize(JsonSerializer.Serialize(input, UpgradeJson.Default.UpgradeInput), UpgradeJson.Default.UpgradeInput)!;
        var result = JsonSerializer.Serialize(new UpgradeReview(sent).Run(), UpgradeJson.Default.UpgradeResult);
        return JsonSerializer.Deserialize(result, UpgradeJson.Default.UpgradeResult)!;
    }

    Task<ClusterLayout> IClusterRecords.ReadLayoutAsync()
    {
        ImmutableArray<NodeLayout> nodes =
        [
            .. new[] { (NodeA, 1),
                (NodeB, 2) }.Select(node => new NodeLayout(node.Item1, [IpAddress.Parse($"192.0.2.{node.Item2}"), IpAddress.Parse($"2001:db8::{node.Item2}")],
                [Cidr.Parse($"10.244.{node.Item2}.0/24"), Cidr.Parse($"fd00:244:{node.Item2}::/64")])),
        ];
        return Task.FromResult(new ClusterLayout([Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:244::/32")], [], nodes,
            [.. nodes.Select(node => new PeerNode(node.Addresses, [.. node.PodCidrs.Select(cidr => cidr.At(2))],
                [.. node.PodCidrs.Select(cidr => cidr.At(1))]))]) { PolicyBudget = PolicyBudget });
    }

    Task<ClusterRecords> IClusterRecords.ReadAsync(RequestQuery query, CancellationToken cancellationToken)
    {
        var open = _open.Select(KeyOf).ToHashSet();
        var nodes =
            from node in new[] { new NodeName(NodeA), new NodeName(NodeB) }
            let traffic = new TrafficResult(node, [.. _records.Where(record => record.Node == node && record.Last >= query.Since)], 0, [], [])
            let requests = RequestReader.Reduce(traffic, [.. _recordedPods.Where(entry => entry.Node == node).Select(entry => entry.Pod)], query.Since,
                query with { Limit = int.MaxValue }, flow => open.Contains(KeyOf(flow)), dns: null)
            let sent = JsonSerializer.Serialize(requests with { Proxy = Proxy }, RequestJson.Default.NodeRequests)
            select Supply(JsonSerializer.Deserialize(sent, RequestJson.Default.NodeRequests)!);
        return Task.FromResult(new ClusterRecords([.. nodes], Departed));

        static (IpAddress, IpAddress, ushort) KeyOf(TrafficFlow flow) => (flow.Source.Address, flow.Target.Address, flow.Port);
    }

    private ApiState Start()
    {
        var api = ApiState.Start(_time);
        foreach (var ns in new[] { Shop, "billing" })
            api.LoadText($"{{apiVersion: v1, kind: Namespace, metadata: {{name: {ns}}}}}");
        foreach (var node in new[] { NodeA, NodeB })
            api.LoadText($"{{apiVersion: v1, kind: Node, metadata: {{name: {node}}}}}");
        foreach (var kind in EvaluatedKind.All.Where(kind => kind.Group is "fabric.cni.dev" or "policy.networking.k8s.io" or "k8s.cni.cncf.io")
            .Append(new("NetworkAttachmentDefinition", "k8s.cni.cncf.io", "v1", "network-attachment-definitions", default)))
        {
            api.LoadText($$"""
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: {{kind.Plural}}.{{kind.Group}}, annotations: {api-approved.kubernetes.io: unapproved} }
                spec:
                  group: {{kind.Group}}
                  scope: {{(kind.IsNamespaced ? "Namespaced" : "Cluster")}}
                  names: {kind: {{kind.Name}}, plural: {{kind.Plural}}, singular: {{kind.Name.ToLowerInvariant()}} }
                  versions:
                    - {name: {{kind.Version}}, served: true, storage: true,
                       schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true} } }
                """);
        }
        return api;
    }

    private void Allocate(ManifestObject service)
    {
        var (ns, name, host) = (service.Id.Namespace, service.Id.Name, ++_lastHost);
        if (service.Json.TextAt("spec", "clusterIP") is null && service.Json.TextAt("spec", "type") != "ExternalName")
            Patch(ServiceObject.Resource, ns, name,
                $$"""{"spec": {"clusterIP": "10.96.0.{{host}}", "clusterIPs": ["10.96.0.{{host}}", "fd00:96::{{host}}"]} }""");
        if (service.Json.TextAt("spec", "type") == "LoadBalancer")
            Patch(ServiceObject.Resource, ns, name, """{"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}, {"ip": "2001:db8:113::1"}]}}}""",
                "status");
    }

    private void StartPods(ManifestObject workload)
    {
        const string Hash = "7d4b9c8f6d";
        var (spec, name) = (WorkloadManifest.Read(workload.Kind!, workload.Json), workload.Id.Name);
        var labels = string.Join(',', spec.Template!.Metadata!.Labels!.Select(label => $"{label.Key}={label.Value}"));
        for (var index = 0; index < (workload.Id.Kind == EvaluatedKind.DaemonSet ? 2 : spec.Replicas ?? 1); index++)
        {
            var (pod, own, ownerKind, owner) = workload.Id.Kind switch
            {
                EvaluatedKind.Deployment => ($"{name}-{Hash}-x2kq{"bcdf"[index]}", $"pod-template-hash={Hash}", "ReplicaSet", $"{name}-{Hash}"),
                EvaluatedKind.StatefulSet =>
                    ($"{name}-{index}", $"controller-revision-hash={Hash},statefulset.kubernetes.io/pod-name={name}-{index}", "StatefulSet", name),
                _ => ($"{name}-x2kq{"bcdf"[index]}", $"controller-revision-hash={Hash}", "DaemonSet", name),
            };
            AddPod(pod, $"{labels},{own}", index % 2 == 0 ? NodeA : NodeB, workload.Id.Namespace!,
                spec: workload.Json.At("spec", "template", "spec")?.GetRawText() ?? "{}",
                extra: $", ownerReferences: [{{apiVersion: apps/v1, kind: {ownerKind}, name: {owner}, uid: u, controller: true}}]");
        }
    }
}
