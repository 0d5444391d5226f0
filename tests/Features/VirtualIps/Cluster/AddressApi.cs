using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;

namespace Fabric.Cluster.Tests;

/// <summary>An API server with address pools and Services, as their users and other load balancers see it.</summary>
internal sealed class AddressApi
{
    private readonly ApiState _state;

    public AddressApi(SimulatedTime time, bool hasPools = true)
    {
        _state = ApiState.Start(time);
        Client = new SimulatedKubernetesApi(_state) { Before = BeforeAsync, After = AfterAsync };
        if (hasPools)
            InstallPools();
    }

    public SimulatedKubernetesApi Client { get; }

    public bool IsReachable { get; set; } = true;

    /// <summary>How many of the next answers to writes are lost.</summary>
    public int Lost { get; set; }

    /// <summary>What was written by way of the client.</summary>
    public List<string> Writes { get; } = [];

    public void InstallPools() => _state.LoadText(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "addresspools.yaml")));

    /// <param name="hasSchema">Whether the API server refuses what the schema does; an older one may have let it pass.</param>
    public void InstallEgresses(bool hasSchema)
    {
        var text = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "egressaddresses.yaml"));
        var schema = text.IndexOf("          type: object\n", StringComparison.Ordinal);
        _state.LoadText(hasSchema ? text : $"{text[..schema]}          type: object\n          x-kubernetes-preserve-unknown-fields: true\n");
    }

    public void Egress(string name, string spec, string metadata = "") => _state.LoadText(
        $$$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: EgressAddress, metadata: {name: {{{name}}} {{{metadata}}}}, spec: { {{{spec}}} }}""");

    /// <summary>As a restore from a backup writes it.</summary>
    public void ShowEgress(string name, string address)
    {
        var kind = Kind("fabric.cni.dev", "v1alpha1", "egressaddresses");
        var egress = _state.Get(kind, null, name);
        egress["status"] = JsonNode.Parse($$"""{"addresses": ["{{address}}"]}""");
        _state.Replace(kind, null, name, egress, "status", WriteOptions.None);
    }

    public void DeleteEgress(string name) => _state.Delete(Kind("fabric.cni.dev", "v1alpha1", "egressaddresses"), null, name, DeleteOptions.None);

    /// <summary>An EgressAddress object's status as <c>192.0.2.1 at node-b True Serves: what it says</c>.</summary>
    public string SaysOfEgress(string name) => _state.Get(Kind("fabric.cni.dev", "v1alpha1", "egressaddresses"), null, name)["status"] is { } status
        && status["conditions"]?[0] is { } ready
            ? $"{string.Join(',', status["addresses"]!.AsArray())} at {status["node"]} {ready["status"]} {ready["reason"]}: {ready["message"]}"
            : "nothing";

    public void Pool(string name, string addresses, string more = "") => _state.LoadText(
        $$$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: AddressPool, metadata: {name: {{{name}}}}, spec: {addresses: [{{{addresses}}}] {{{more}}}}}""");

    public void Service(string name, string spec = "", string metadata = "", string type = "LoadBalancer", string clusterIps = "10.96.0.7",
        string ports = "{port: 80}") => _state.LoadText(
        $$$"""
        {apiVersion: v1, kind: Service, metadata: {name: {{{name}}} {{{metadata}}}},
         spec: {type: {{{type}}}, clusterIPs: [{{{clusterIps}}}], ports: [{{{ports}}}] {{{spec}}}}}
        """);

    /// <param name="endpoints">The nodes that have one each; a name with a '-' before it has one that is not ready.</param>
    public void Endpoints(string service, params string[] endpoints) => _state.LoadText(
        $$$"""
        {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: {{{service}}}-1, labels: {kubernetes.io/service-name: {{{service}}}}},
         addressType: IPv4, ports: [{port: 80}], endpoints: [{{{string.Join(", ", endpoints.Select((node, i) =>
             $"{{addresses: [10.244.0.{i + 3}], nodeName: {node.TrimStart('-')}, conditions: {{ready: {(node[0] == '-' ? "false" : "true")}}}}}"))}}}]}
        """);

    public void DeleteService(string name) => _state.Delete(Kind("", "v1", "services"), "default", name, DeleteOptions.None);

    public void DeletePool(string name) => _state.Delete(Kind("fabric.cni.dev", "v1alpha1", "addresspools"), null, name, DeleteOptions.None);

    /// <summary>As another load balancer writes it.</summary>
    public void Show(string name, string ingress)
    {
        var service = _state.Get(Kind("", "v1", "services"), "default", name);
        service["status"] = JsonNode.Parse($$$"""{"loadBalancer": {"ingress": {{{ingress}}}}}""");
        _state.Replace(Kind("", "v1", "services"), "default", name, service, "status", WriteOptions.None);
    }

    /// <summary>The addresses in a Service's status, with commas between them.</summary>
    public string Shown(string name) => string.Join(',', (_state.Get(Kind("", "v1", "services"), "default", name)["status"]?["loadBalancer"]?["ingress"]
        ?.AsArray() ?? []).Select(i => i!["ip"]?.ToString() ?? i["hostname"]!.ToString()));

    /// <summary>A pool's status as <c>1 used 8 free True Serves: what it says</c>.</summary>
    public string Says(string pool) => _state.Get(Kind("fabric.cni.dev", "v1alpha1", "addresspools"), null, pool)["status"] is { } status
        && status["conditions"]![0] is { } ready
            ? $"{status["used"]} used {status["free"]} free {ready["status"]} {ready["reason"]}: {ready["message"]}"
            : "nothing";

    public IEnumerable<string> Events() => _state.List(Kind("", "v1", "events"), new ListOptions()).Items
        .Select(e => $"{e["reason"]} {e["involvedObject"]!["name"]}: {e["message"]}");

    private ApiKind Kind(string group, string version, string plural) => _state.Find(group, version, plural)!;

    private Task BeforeAsync(ApiRequest request, CancellationToken cancellationToken) => IsReachable
        ? Task.CompletedTask
        : throw new KubernetesException(request.ToString(), ApiFault.Unreachable, "connection refused", hadNoEffect: true);

    private Task AfterAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        if (request.Verb is not ("PUT" or "PATCH" or "CREATE"))
            return Task.CompletedTask;
        Writes.Add(request.ToString());
        return Lost-- <= 0
            ? Task.CompletedTask
            : throw new KubernetesException(request.ToString(), ApiFault.Unreachable, "the connection broke", hadNoEffect: false);
    }
}
