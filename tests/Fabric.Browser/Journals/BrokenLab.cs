using System.Text;
using Fabric.EndToEnd;
using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Browser;

/// <summary>
/// Two nodes with real agents and Open vSwitch, on which two connections of a pod have broken for different reasons: a policy was applied, and somebody
/// added a flow by hand. Then the agents were stopped, and only their journals are left to ask.
/// </summary>
public sealed class BrokenLab() : KubernetesLab(2, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("remoting-address", ""), ("drift", "report"), ("audit-interval", "1s"), ("services", "pods"))
{
    public const string Client = "shop/checkout";
    public const string Database = "shop/database";
    public const string Cache = "shop/cache";

    private const int Port = 8080;

    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    private readonly List<IDisposable> _made = [];
    private int _services;

    /// <summary>The flow that nobody of Fabric made.</summary>
    public string ForeignFlow { get; private set; } = "";

    public IEnumerable<string> Journals => Nodes.Select(n => n.JournalPath);

    protected override async Task PrepareAsync()
    {
        Server.Apply("apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n");
        var client = await AttachAsync(First, Client);
        var database = await AttachAsync(Second, Database);
        var cache = await AttachAsync(Second, Cache);
        await UntilAsync(() => client.Pings(database.Address) && client.Pings(cache.Address), "the client reaches both");
        var (frontend, backup) = (await AttachAsync(First, "shop/frontend"), await AttachAsync(First, "shop/backup"));
        var catalog = await AttachAsync(Second, "shop/catalog");
        var (checkoutIp, catalogIp, databaseIp) = (Expose("checkout", client), Expose("catalog", catalog), Expose("database", database));
        _made.Add(LabTraffic.Serve(cache.Namespace, Port, "cache"));
        foreach (var (from, to, count) in new[] { (frontend, checkoutIp, 40), (frontend, catalogIp, 150), (client, databaseIp, 25), (backup, databaseIp, 2) })
            await CallAsync(from, to, count);
        await CallAsync(catalog, cache.Address, 90);
        Server.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: lock-database, namespace: shop}
            spec: {podSelector: {matchLabels: {app: database}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: backup}}}]}]}
            """);
        await UntilAsync(() => !client.Pings(database.Address), "the policy is in force");
        ForeignFlow = $"table=110,priority=999,ip,nw_dst={cache.Address},actions=drop";
        First.Ovs.Ofctl("add-flow", EndToEndNode.BridgeName, ForeignFlow);
        await First.WaitForEventAsync<FlowEvent.DriftFound>(d => d.FoundCount == 1, "the flow is found", s_patience);
        await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => LabTraffic.AskAsync(client.Namespace, databaseIp, Port, within: TimeSpan.FromSeconds(1))));
        await LabWait.UntilAsync(async () => (await TrafficMix.RecordsAsync(Nodes)).Any(r => r.Flow is { Verdict: TrafficVerdict.Denied, Port: Port }),
            "the denial is recorded", s_patience);
        foreach (var node in Nodes)
            node.Agent!.Terminate();
    }

    protected override void Unprepare() => _made.ForEach(thing => thing.Dispose());

    private async Task<Pod> AttachAsync(EndToEndNode node, string fullName)
    {
        var (ns, name) = (fullName.Split('/')[0], fullName.Split('/')[1]);
        Server.Apply($$$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{{name}}}, namespace: {{{ns}}}, labels: {app: {{{name}}}}}
            spec: {nodeName: {{{node.Lab.Name}}}, containers: [{name: main, image: none}]}
            """);
        var pod = node.NewPod();
        _made.Add(pod);
        pod.CniArgs = $"K8S_POD_NAMESPACE={ns};K8S_POD_NAME={name};K8S_POD_UID={(await Api.GetAsync(PodObject.Resource, ns, name, default)).Metadata.Uid}";
        await pod.AddAsync();
        await Api.PatchAsync(PodObject.Resource, ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""{"status": {"phase": "Running", "podIP": "{{{pod.Address}}}", "podIPs": [{"ip": "{{{pod.Address}}}"}]}}""")), "status", default);
        return pod;
    }

    /// <returns>The ClusterIP.</returns>
    private string Expose(string name, Pod pod)
    {
        var address = $"10.96.1.{++_services}";
        _made.Add(LabTraffic.Serve(pod.Namespace, Port, name));
        Server.Apply($$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{name}}, namespace: shop, labels: {kubernetes.io/service-name: {{name}} } }
            addressType: IPv4
            endpoints: [{addresses: [{{pod.Address}}]}]
            ports: [{protocol: TCP, port: {{Port}} }]
            """);
        Server.Apply($"{{apiVersion: v1, kind: Service, metadata: {{name: {name}, namespace: shop}}, spec: {{clusterIP: {address}, ports: [{{port: {Port}}}]}}}}");
        return address;
    }

    private static async Task CallAsync(Pod from, string address, int count)
    {
        if (address.StartsWith("10.96.", StringComparison.Ordinal))
            await FabricTool.UntilJournalledAsync(from.Node, address, $":{Port}");
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(from.Namespace, address, Port) is not null, $"{address} answers", s_patience);
        for (var call = 1; call < count; call++)
            await LabTraffic.AskAsync(from.Namespace, address, Port);
    }

    private static Task UntilAsync(Func<bool> holds, string what) => LabWait.UntilAsync(() => Task.Run(holds), what, s_patience);
}
