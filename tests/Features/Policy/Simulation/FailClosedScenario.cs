using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Takes away one or two things that protection might depend on, while pods and policies change, and sends packets between all pods.</summary>
/// <remarks>
/// A packet that is forbidden before and after a change never passes. One that a change forbids stops, if the server's node can learn of the change. Once
/// everything is back, packets pass exactly as the policies say.
/// </remarks>
internal sealed class FailClosedScenario
{
    private const int Nodes = 3, Rounds = 3;
    private const string ClusterGroup = "policy.networking.k8s.io";

    private static readonly TimeSpan s_step = TimeSpan.FromMilliseconds(500), s_outage = TimeSpan.FromSeconds(40), s_recovery = TimeSpan.FromMinutes(3);
    private static readonly string[] s_apps = ["web", "db", "job"];

    private readonly SimulationRun _run;
    private readonly SimulatedKubernetes _kubernetes;
    private readonly SimulatedCluster _cluster;
    private readonly List<Pod> _pods = [];
    private readonly List<Task> _calls = [];

    /// <summary>The fate of the packets that were sent through <see cref="_walkedFlows"/>.</summary>
    private readonly Dictionary<(PacketWalk.Endpoint, PacketWalk.Endpoint), bool> _passes = [];

    private List<object> _walkedFlows = [];
    private Policies _policies, _policiesBefore;
    private ImmutableHashSet<Missing> _missing = [];
    private SimulatedMachine _victim;
    private SimulatedMachine? _stoppedLeader;
    private string _version = "v1beta1", _forbiddenPlural = "";
    private int _podCount;

    public FailClosedScenario(SimulationRun run)
    {
        (_run, _kubernetes) = (run, new SimulatedKubernetes(run));
        var shape = ClusterShape.Draw(run, Nodes) with { RemovalAfter = null };
        _cluster = new SimulatedCluster(run, Nodes, 0, shape, _kubernetes);
        _victim = _cluster.Machines[0];
        _kubernetes.Refuses = Refusal;
        foreach (var machine in _cluster.Machines)
            machine.DiskStaysReadable = true;
    }

    private enum Missing
    {
        Disk,
        Journal,
        ApiServer,
        Right,
        Version,
        Leader,
        OpenVSwitch,
    }

    public void Play()
    {
        Serve(_run.Random.Pick(["v1alpha2", "v1beta1"]));
        SetPolicies(new(AdmitsOnlyWeb: true, DeniesJobs: _run.Random.Chance(0.5)));
        foreach (var runtime in _cluster.Runtimes.Concat(_cluster.Runtimes))
            CreatePod(runtime);
        Settle();
        for (var round = 0; round < Rounds; round++)
        {
            TakeAway();
            ChangeDuringOutage();
            var leak = FindLeak(isSettled: true);
            _run.Check(leak is null, $"a change takes effect without {string.Join(" and ", _missing.Order())}, but {leak}");
            GiveBack();
            Settle();
        }
    }

    private void TakeAway()
    {
        _victim = _run.Random.Pick(_cluster.Machines);
        _missing = [_run.Random.Pick(Enum.GetValues<Missing>()), _run.Random.Pick(Enum.GetValues<Missing>())];
        _forbiddenPlural = _run.Random.Pick(["networkpolicies", "clusternetworkpolicies", "namespaces"]);
        _run.Loop.Note($"{_victim.Spec.Name} must do without {string.Join(" and ", _missing.Order())}");
        if (_missing.Contains(Missing.Version))
            Serve("v9");
        if (_missing.Contains(Missing.ApiServer))
            _cluster.Store.Partition(_victim.Spec.Name);
        if (_missing.Contains(Missing.Journal))
            _victim.LoseJournal();
        if (_missing.Contains(Missing.Disk))
            _victim.DiskIsDown = true;
        if (_missing.Contains(Missing.OpenVSwitch))
            _victim.Switch.Stop();
        _stoppedLeader = _missing.Contains(Missing.Leader) ? _cluster.Holder : null;
        _stoppedLeader?.StaysDown = true;
        _stoppedLeader?.Agent.Crash();
        // The API server checks a right only when a watch begins.
        _kubernetes.BreakWatches(ApiFault.Unreachable);
        Watch(TimeSpan.FromSeconds(5));
    }

    private void ChangeDuringOutage()
    {
        SetPolicies(new(_run.Random.Chance(0.7), _run.Random.Chance(0.6)));
        var (relabelled, replaced) = (_run.Random.Pick(_pods), _run.Random.Pick(_pods));
        Label(relabelled, _run.Random.Pick(s_apps));
        _pods.Remove(replaced);
        _kubernetes.Delete("", "v1", "pods", replaced.Name);
        Call(async () => await replaced.Runtime.DelAsync(replaced.Attachment));
        CreatePod(replaced.Runtime);
        Watch(s_outage / 2);
        // What has taken effect must also outlast the agent, and Open vSwitch.
        if (_run.Random.Chance(0.5))
            _victim.CrashAgent(TimeSpan.FromSeconds(1));
        if (!_victim.Switch.IsRunning)
            _victim.Switch.Start();
        Watch(s_outage);
    }

    private void GiveBack()
    {
        _run.Loop.Note("everything is back");
        _missing = [];
        _victim.DiskIsDown = false;
        _cluster.Store.Reconnect(_victim.Spec.Name);
        _stoppedLeader?.PowerOn();
        _stoppedLeader = null;
        Serve(_run.Random.Pick(["v1alpha2", "v1beta1"]));
    }

    private ApiFault? Refusal(SimulatedProcess process, ApiRequest request)
    {
        if (process != _victim.Agent.Process)
            return null;
        if (_missing.Contains(Missing.ApiServer))
            return ApiFault.Unreachable;
        return _missing.Contains(Missing.Right) && request.Kind.Plural == _forbiddenPlural ? ApiFault.Forbidden : null;
    }

    private void Serve(string version)
    {
        _version = version;
        _kubernetes.Apply($$$"""
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: {name: clusternetworkpolicies.{{{ClusterGroup}}}, annotations: {api-approved.kubernetes.io: unapproved}}
            spec:
              group: {{{ClusterGroup}}}
              scope: Cluster
              names: {kind: ClusterNetworkPolicy, plural: clusternetworkpolicies}
              versions:
                - {name: {{{version}}}, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}} }
            """);
        _kubernetes.BreakWatches(null);
    }

    private void SetPolicies(Policies policies)
    {
        _policies = policies;
        _run.Loop.Note($"{policies}");
        if (policies.AdmitsOnlyWeb)
        {
            _kubernetes.Apply("""
                {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db},
                 spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]}}
                """);
        }
        else
            _kubernetes.Delete("networking.k8s.io", "v1", "networkpolicies", "db");
        if (policies.DeniesJobs)
        {
            _kubernetes.Apply($"apiVersion: {ClusterGroup}/{_version}\n" + """
                kind: ClusterNetworkPolicy
                metadata: {name: jobs}
                spec: {tier: Admin, priority: 1, subject: {namespaces: {}},
                       ingress: [{action: Deny, from: [{pods: {namespaceSelector: {}, podSelector: {matchLabels: {app: job}}}}]}]}
                """);
        }
        else
            _kubernetes.Delete(ClusterGroup, _version, "clusternetworkpolicies", "jobs");
    }

    private void CreatePod(Runtime runtime)
    {
        var pod = new Pod($"pod{++_podCount}", runtime);
        _pods.Add(pod);
        Label(pod, _run.Random.Pick(s_apps));
        Call(async () =>
        {
            if (!await runtime.AddAsync(pod.Attachment))
                return false;
            var addresses = runtime.PodOf(pod.Attachment).Addresses;
            var port = runtime.Machine.Ledger.Ports[pod.Attachment];
            var mac = runtime.Machine.Kernel.Links[port.HostInterface].Seen.Mac;
            pod.Endpoints = [.. addresses.Select(address => new PacketWalk.Endpoint(runtime.Machine, port.OfPort!.Value, mac, IpAddress.Parse(address)))];
            _kubernetes.ReportRunning(pod.Name, addresses);
            return true;
        });
    }

    private void Label(Pod pod, string app)
    {
        pod.App = app;
        _run.Loop.Note($"{pod}");
        pod.Runtime.PodOf(pod.Attachment).Object = _kubernetes.PutPod(pod.Name, pod.Runtime.Machine.Spec.Name, app);
    }

    /// <summary>Repeats a CNI call until it succeeds, as the kubelet does.</summary>
    private void Call(Func<Task<bool>> call) => _calls.Add(_run.Loop.Run(async () =>
    {
        while (!await call())
            await Task.Delay(TimeSpan.FromSeconds(2), _run.Loop.Time);
    }));

    private void Watch(TimeSpan duration)
    {
        for (var end = _run.Loop.Now + duration; _run.Loop.Now < end;)
        {
            _run.Loop.RunFor(s_step);
            var leak = FindLeak(isSettled: false);
            _run.Check(leak is null, $"a packet that was and is forbidden does not pass without {string.Join(" and ", _missing.Order())}, but {leak}");
        }
    }

    private void Settle()
    {
        string? difference;
        for (var end = _run.Loop.Now + s_recovery; (difference = FindDifference()) is not null && _run.Loop.Now < end;)
            Watch(4 * s_step);
        _run.Check(difference is null, $"packets pass as the policies say once everything is back, but {difference}");
        // A watch that broke is back after its backoff.
        Watch(TimeSpan.FromMinutes(1));
        _policiesBefore = _policies;
        _pods.ForEach(pod => pod.AppBefore = pod.App);
    }

    private string? FindDifference() => !_calls.TrueForAll(call => call.IsCompleted) ? "a CNI call still fails" : Packets()
        .Where(packet => packet.Passes() == _policies.Forbids(packet.Client.App, packet.Server.App))
        .Select(packet => $"{packet.Name} {(packet.Passes() ? "passes" : "is dropped")}").FirstOrDefault();

    /// <param name="isSettled">Whether the nodes have had time for the last change.</param>
    private string? FindLeak(bool isSettled) =>
        Packets().Where(packet => IsKnownToBeForbidden(packet.Client, packet.Server, isSettled) && packet.Passes())
            .Select(packet => $"{packet.Name} passes").FirstOrDefault();

    /// <summary>Whether every version of the policies and labels that the server's node may know forbids the connection.</summary>
    private bool IsKnownToBeForbidden(Pod client, Pod server, bool isSettled)
    {
        var node = server.Runtime.Machine;
        var missing = node == _victim ? _missing : _missing.Intersect([Missing.Version]);
        var lacksPolicies = missing.Overlaps([Missing.Right, Missing.Version]);
        // Without its journal, a node changes no flow until it has read everything.
        var isFrozen = missing.Contains(Missing.Journal) && (lacksPolicies || missing.Contains(Missing.Disk));
        var isCutOff = node == _stoppedLeader || missing.Contains(Missing.ApiServer) || isFrozen;
        var lacksNamespaces = missing.Contains(Missing.Right) && _forbiddenPlural == "namespaces";
        var knowsClient = isSettled && !isCutOff && !lacksNamespaces;
        var knowsPolicies = isSettled && (server.AppBefore is null || !isCutOff && !lacksPolicies);
        if (!knowsClient && client.AppBefore is null)
            return false;
        Policies[] policies = knowsPolicies ? [_policies] : _policies.Between(_policiesBefore);
        string[] clients = knowsClient ? [client.App] : [client.App, client.AppBefore!];
        string[] servers = knowsPolicies ? [server.App] : [server.App, server.AppBefore ?? server.App];
        return policies.All(known => clients.All(from => servers.All(to => known.Forbids(from, to))));
    }

    private IEnumerable<(Pod Client, Pod Server, string Name, Func<bool> Passes)> Packets()
    {
        var flows = _cluster.Machines.SelectMany(machine => machine.Switch.Flows.Values).ToList<object>();
        if (!flows.SequenceEqual(_walkedFlows, ReferenceEqualityComparer.Instance))
            _passes.Clear();
        _walkedFlows = flows;
        var walk = new PacketWalk(_cluster.Machines);
        return from client in _pods
               from server in _pods
               where client != server
               from source in client.Endpoints
               from target in server.Endpoints
               where source.Address.IsV6 == target.Address.IsV6
               select (client, server, $"from {client} at {source.Address} to {server}", (Func<bool>)(() => Passes(source, target)));

        bool Passes(PacketWalk.Endpoint source, PacketWalk.Endpoint target) =>
            _passes.TryGetValue((source, target), out var passes) ? passes : _passes[(source, target)] = walk.WhyNotReached(source, target) is null;
    }

    /// <param name="AdmitsOnlyWeb">Whether a NetworkPolicy admits only web pods to db pods.</param>
    /// <param name="DeniesJobs">Whether a ClusterNetworkPolicy denies all connections from job pods.</param>
    private readonly record struct Policies(bool AdmitsOnlyWeb, bool DeniesJobs)
    {
        public bool Forbids(string client, string server) => AdmitsOnlyWeb && server == "db" && client != "web" || DeniesJobs && client == "job";

        /// <summary>The two kinds change independently.</summary>
        public Policies[] Between(Policies other) => [this, other, this with { DeniesJobs = other.DeniesJobs }, other with { DeniesJobs = DeniesJobs }];
    }

    private sealed class Pod(string name, Runtime runtime)
    {
        public string Name => name;

        public Runtime Runtime => runtime;

        public AttachmentId Attachment => AttachmentId.Parse($"{name}/eth0");

        public string App { get; set; } = "";

        /// <summary>Its label before the round; null if it is new.</summary>
        public string? AppBefore { get; set; }

        /// <summary>Empty until it runs.</summary>
        public ImmutableArray<PacketWalk.Endpoint> Endpoints { get; set; } = [];

        public override string ToString() => $"{name} ({AppBefore ?? "new"}, now {App}) on {runtime.Machine.Spec.Name}";
    }
}
