using System.Text.Json.Nodes;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Three simulated nodes with a kubelet's part played by the test. At every allocation it checks that no other pod has the address.</summary>
internal sealed class PoolWorld
{
    public const string OfStatefulSet = "ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db-uid, controller: true}]";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(6), s_threeDays = TimeSpan.FromDays(3);

    private readonly SimulationRun _run;
    private int _sandboxes;

    public PoolWorld(SimulationRun run, Func<ClusterShape, ClusterShape>? change = null, int oldVersions = 0)
    {
        (_run, Kubernetes) = (run, new SimulatedKubernetes(run));
        var shape = ClusterShape.Draw(run, 3) with { ClusterCidrs = [Cidr.Parse("10.244.0.0/26"), Cidr.Parse("2001:db8::/61")], FinalizeAfter = s_threeDays };
        Cluster = new SimulatedCluster(run, 3, oldVersions, change?.Invoke(shape) ?? shape with { RemovalAfter = null }, Kubernetes);
        Operator = new ClusterOperator(run, Cluster);
        foreach (var machine in Cluster.Machines)
            machine.Taken += (_, address, attachment) => CheckUnused(machine, address, attachment);
        Await(() => Cluster.Machines.All(machine => machine.Agent.Core?.Readiness.Check().IsReady == true), "the nodes are ready");
    }

    public SimulatedKubernetes Kubernetes { get; }

    public SimulatedCluster Cluster { get; }

    public ClusterOperator Operator { get; }

    /// <summary>The machines that an operator has declared dead, perhaps wrongly.</summary>
    public HashSet<SimulatedMachine> DeclaredDead { get; } = [];

    public static string Annotation(string name, string value) => $"annotations: {{fabric.cni.dev/{name}: '{value}'}}";

    /// <summary>A dual-stack pair of subnets with 2^<paramref name="bits"/> addresses each.</summary>
    public static string Subnets(int number, int bits) => $"{{cidr: 10.60.{number}.0/{32 - bits}}}, {{cidr: 'fd00:60:{number}::/{128 - bits}'}}";

    /// <summary>A pool for the pods whose label <c>app</c> is its name.</summary>
    /// <param name="milliseconds">How long a scheduler and a kubelet then take.</param>
    public void PutPool(string name, string subnets, string spec = "", int milliseconds = 200)
    {
        Kubernetes.Apply($$$"""
            {apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPPool, metadata: {name: {{{name}}} },
             spec: {subnets: [{{{subnets}}}], podSelector: {matchLabels: {app: {{{name}}} }}, {{{spec}}} }}
            """);
        _run.Loop.RunFor(TimeSpan.FromMilliseconds(milliseconds));
    }

    public void PutClaim(string name, string spec) =>
        Kubernetes.Apply($$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPClaim, metadata: {name: {{name}} }, spec: { {{spec}} } }""");

    public void Delete(string plural, string name) => Kubernetes.Delete("fabric.cni.dev", "v1alpha1", plural, name);

    public JsonObject? Find(string plural, string name) =>
        Kubernetes.List("fabric.cni.dev", "v1alpha1", plural).FirstOrDefault(o => $"{o["metadata"]!["name"]}" == name);

    /// <summary>Waits until the Ready condition, as "REASON: MESSAGE", contains a text.</summary>
    public void AwaitStatus(string plural, string name, string text) => Await(() =>
        Find(plural, name)?["status"]?["conditions"]?[0] is var ready && $"{ready?["reason"]}: {ready?["message"]}" is var shown
        && shown.Contains(text, StringComparison.Ordinal) ? null : $"{name} shows '{shown}', not '{text}'");

    public void AwaitEvent(string reason, string text) => Await(
        () => Kubernetes.List("", "v1", "events").Any(e => $"{e["reason"]}" == reason && $"{e["message"]}".Contains(text, StringComparison.Ordinal)),
        $"an Event {reason} says '{text}'");

    /// <summary>Creates a Pod, after deleting one of the same name by force.</summary>
    public Sandbox Schedule(string name, int node, string app, string metadata = "")
    {
        Kubernetes.Delete("", "v1", "pods", name);
        return NewSandbox(Cluster.Runtimes[node], Kubernetes.PutPod(name, Cluster.Machines[node].Spec.Name, app, metadata));
    }

    public Sandbox NewSandbox(Runtime runtime, PodRef pod)
    {
        var sandbox = new Sandbox(runtime, AttachmentId.Parse($"sandbox{++_sandboxes}/eth0"));
        sandbox.State.Object = pod;
        return sandbox;
    }

    public Sandbox Start(string name, int node, string app, string metadata = "") => Add(Schedule(name, node, app, metadata));

    /// <summary>One ADD, which must succeed.</summary>
    public Sandbox Add(Sandbox sandbox)
    {
        Finish(sandbox.AddAsync);
        _run.Check(sandbox.State.IsAttached, $"{sandbox.Pod} is attached, but: {sandbox.State.Error}");
        return sandbox;
    }

    public void MustRefuse(Sandbox sandbox, int code, string text)
    {
        Finish(sandbox.AddAsync);
        Assert.StartsWith($"error {code}:", sandbox.State.Error, StringComparison.Ordinal);
        Assert.Contains(text, sandbox.State.Error, StringComparison.Ordinal);
    }

    public void Stop(Sandbox sandbox)
    {
        Kubernetes.Delete("", "v1", "pods", sandbox.Pod.Name);
        Finish(sandbox.DelAsync);
    }

    public void Finish(Func<Task> work)
    {
        var task = _run.Loop.Run(work);
        _run.Check(_run.Loop.RunUntil(() => task.IsCompleted, s_timeout), "the calls end");
    }

    public void AwaitReachable(params Sandbox[] sandboxes) => Await(() => WhyNotReachable(sandboxes));

    public string? WhyNotReachable(params Sandbox[] sandboxes)
    {
        if (sandboxes.FirstOrDefault(sandbox => !sandbox.IsUp) is { } down)
            return $"{down.Pod} is not attached: {down.State.Error}";
        var (walk, ends) = (new PacketWalk(Cluster.Machines), sandboxes.SelectMany(sandbox => sandbox.Endpoints).ToList());
        return (from source in ends
                from target in ends
                where source != target && source.Address.IsV6 == target.Address.IsV6
                let reason = walk.WhyNotReached(source, target)
                where reason is not null
                select $"a packet from {source.Address} to {target.Address}: {reason}").FirstOrDefault();
    }

    public void Pass(int seconds) => _run.Loop.RunFor(TimeSpan.FromSeconds(seconds));

    public void Await(Func<bool> holds, string what) => Await(() => holds() ? null : $"not yet: {what}");

    public void Await(Func<string?> findDifference)
    {
        for (var end = _run.Loop.Now + s_timeout; findDifference() is { } difference; Pass(1))
            _run.Check(_run.Loop.Now < end, $"the cluster settles within {s_timeout}, but {difference}");
    }

    private void CheckUnused(SimulatedMachine machine, string address, AttachmentId attachment)
    {
        var others = from runtime in Cluster.Runtimes
                     where runtime.Machine == machine || !IsDeclaredDead(machine) && !IsDeclaredDead(runtime.Machine)
                     from link in runtime.Machine.Kernel.Links.Values
                     where link.Alias is { } owner && owner != attachment && link.Addresses.Contains(address) && !runtime.PodOf(owner).Namespace.IsGone
                     select $"{link.Alias} on {runtime.Machine.Spec.Name}";
        _run.Check(!others.Any(), $"no address has two pods, but {attachment} on {machine.Spec.Name} gets {address} of {others.FirstOrDefault()}");
    }

    private bool IsDeclaredDead(SimulatedMachine machine) => DeclaredDead.Contains(machine) || Cluster.Ledger.MayBeFreed.Contains(machine.Uid);

    internal sealed record Sandbox(Runtime Runtime, AttachmentId Attachment)
    {
        public Runtime.Pod State => Runtime.PodOf(Attachment);

        public PodRef Pod => State.Object!;

        public SimulatedMachine Machine => Runtime.Machine;

        public string Addresses => string.Join(' ', State.Addresses);

        public bool IsUp => State.IsAttached && Machine.Ledger.Ports.GetValueOrDefault(Attachment) is { IsReady: true, IsLeaving: false };

        public MacAddress Mac => Machine.Kernel.Links[Machine.Ledger.Ports[Attachment].HostInterface].Seen.Mac;

        public IEnumerable<PacketWalk.Endpoint> Endpoints =>
            State.Addresses.Select(address => new PacketWalk.Endpoint(Machine, Machine.Ledger.Ports[Attachment].OfPort!.Value, Mac, IpAddress.Parse(address)));

        public Task<bool> AddAsync() => Runtime.AddAsync(Attachment);

        public Task<bool> DelAsync() => Runtime.DelAsync(Attachment);
    }
}
