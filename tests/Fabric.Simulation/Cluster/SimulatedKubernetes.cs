using System.Text.Json.Nodes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>A Kubernetes API as agents reach it: requests take virtual time, fail, and end as unknown.</summary>
internal sealed partial class SimulatedKubernetes
{
    private static readonly TimeSpan Slowest = TimeSpan.FromMilliseconds(50);

    private readonly SimulationRun _run;
    private readonly ApiState _state;
    private readonly List<SimulatedKubernetesApi> _clients = [];
    private readonly double _requestLost;
    private readonly double _answerLost;
    private bool _isBroken;

    public SimulatedKubernetes(SimulationRun run)
    {
        _run = run;
        _state = ApiState.Start(run.Loop.Time);
        foreach (var kind in (string[])["networks", "addresspools", "egressaddresses", "nodenetworks", "podippools", "podipclaims"])
            _state.LoadText(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", $"{kind}.yaml")));
        _requestLost = run.Rate("kubernetes: request lost", 0.2);
        _answerLost = run.Rate("kubernetes: answer lost", 0.2);
    }

    /// <summary>Whether no request gets through.</summary>
    public bool IsDown { get; set; }

    /// <summary>The fault with which an agent's request is refused, or null.</summary>
    public Func<SimulatedProcess, ApiRequest, ApiFault?> Refuses { get; set; } = (_, _) => null;

    /// <summary>How much longer each of the agents' writes may take, as with an admission webhook.</summary>
    public TimeSpan MaxWriteDelay { get; set; }

    /// <summary>The objects, for the controllers and tools that a test plays.</summary>
    public ApiState State => _state;

    /// <param name="hasAddresses">Whether the agent's release gives addresses to Services.</param>
    public void Connect(SimulatedProcess process, IServiceCollection services, bool hasAddresses)
    {
        var random = process.Loop.Random.Fork();
        var client = new SimulatedKubernetesApi(_state)
        {
            Before = (request, cancellationToken) => PassAsync(process, random, request, hadNoEffect: true, _requestLost, cancellationToken),
            After = (request, cancellationToken) => PassAsync(process, random, request, hadNoEffect: false, _answerLost, cancellationToken),
        };
        _clients.Add(client);
        services.AddSingleton<IKubernetesApi>(client);
        if (!hasAddresses)
            services.AddSingleton<Func<LeaderTerm, IAddressObjects?>>(_ => (IAddressObjects?)null);
    }

    /// <summary>Creates or replaces objects, given as YAML.</summary>
    public void Apply(string yaml) => _state.LoadText(yaml);

    /// <summary>Deletes an object if it exists.</summary>
    public void Delete(string group, string version, string plural, string name)
    {
        var kind = _state.Find(group, version, plural)!;
        if (_state.List(kind, new ListOptions()).Items.FirstOrDefault(o => o["metadata"]!["name"]!.ToString() == name) is { } found)
            _state.Delete(kind, found["metadata"]!["namespace"]?.ToString(), name, new DeleteOptions(GracePeriodSeconds: 0));
    }

    public IEnumerable<JsonObject> List(string group, string version, string plural) =>
        _state.List(_state.Find(group, version, plural)!, new ListOptions()).Items;

    public void PutNode(MachineSpec machine) => Apply($$$"""{apiVersion: v1, kind: Node, metadata: {name: {{{machine.Name}}}}}""");

    /// <summary>Creates a pod, or changes its label <c>app</c>.</summary>
    /// <param name="metadata">More of its metadata, as YAML on one line.</param>
    public PodRef PutPod(string name, string node, string app, string metadata = "")
    {
        Apply($$$"""
            {apiVersion: v1, kind: Pod, metadata: {name: {{{name}}}, labels: {app: {{{app}}}}, {{{metadata}}} },
             spec: {nodeName: {{{node}}}, containers: [{name: main, image: none}]}}
            """);
        return new PodRef("default", name, _state.Get(Pods, "default", name)["metadata"]!["uid"]!.ToString());
    }

    /// <summary>As the kubelet does after an ADD.</summary>
    public void ReportRunning(string name, IEnumerable<string> addresses)
    {
        var pod = _state.Get(Pods, "default", name);
        pod["status"] = new JsonObject { ["phase"] = "Running", ["podIPs"] = new JsonArray([.. addresses.Select(a => new JsonObject { ["ip"] = a })]) };
        _state.Replace(Pods, "default", name, pod, "status", WriteOptions.None);
    }

    public void Break() => _isBroken = true;

    public void Heal() => (_isBroken, IsDown) = (false, false);

    public void BreakWatches(ApiFault? fault)
    {
        foreach (var client in _clients)
            client.BreakWatches(fault);
    }

    public void Put(NetworkName network, NetworkSubnet subnet) => _state.LoadText($$$"""
        {"apiVersion": "fabric.cni.dev/v1alpha1", "kind": "Network", "metadata": {"name": "{{{network}}}"},
         "spec": {"namespaceSelector": {}, "subnets": [{"cidr": "{{{subnet.Cidr}}}", "gateway": "{{{subnet.Gateway}}}",
                   "excluded": [{{{string.Join(", ", subnet.Excluded.Select(e => $"\"{e}\""))}}}],
                   "blockPrefixLength": {{{subnet.BlockPrefixLength}}}}]}}
        """);

    public void Delete(NetworkName network) => _state.Delete(Kind, null, network.Value, DeleteOptions.None);

    public bool Has(NetworkName network) => Find(network) is not null;

    /// <summary>The object's condition as <c>True Created</c>, or what is there instead.</summary>
    public string Say(NetworkName network) => Find(network) is not { } there
        ? "no object"
        : there["status"]?["conditions"]?[0] is { } ready ? $"{ready["status"]} {ready["reason"]}" : "no condition";

    private ApiKind Pods => _state.Find("", "v1", "pods")!;

    private ApiKind Kind => _state.Find("fabric.cni.dev", "v1alpha1", "networks")!;

    private JsonObject? Find(NetworkName network) =>
        _state.List(Kind, new ListOptions()).Items.FirstOrDefault(o => o["metadata"]!["name"]!.ToString() == network.Value);

    private async Task PassAsync(SimulatedProcess process, SeededRandom random, ApiRequest request, bool hadNoEffect, double lost,
        CancellationToken cancellationToken)
    {
        var isSlowWrite = hadNoEffect && request.Verb is "CREATE" or "PATCH" or "DELETE";
        await Task.Delay(random.UpTo(isSlowWrite ? Slowest + MaxWriteDelay : Slowest), process.Time, cancellationToken);
        if (Refuses(process, request) is { } fault)
            throw new KubernetesException(request.ToString(), fault, "refused", hadNoEffect);
        if (!IsDown && !(_isBroken && random.Chance(lost)))
            return;
        process.Note($"kubernetes: {request} {(hadNoEffect ? "does not get through" : "is not answered")}");
        throw new KubernetesException(request.ToString(), ApiFault.Unreachable, "no answer", hadNoEffect);
    }
}
