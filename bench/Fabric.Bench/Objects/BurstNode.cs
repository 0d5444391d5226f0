using System.Text.Json.Nodes;
using Fabric.Contracts;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Simulation;
using Fabric.TestSetup;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Bench;

/// <summary>A cluster of one node. The agent is the production code; the API server, the store, the disk, the kernel and Open vSwitch are simulated.</summary>
/// <remarks>Virtual time skips the waits, but includes the agent's processor time, so that the agent paces itself as it does on a real clock.</remarks>
internal sealed class BurstNode
{
    public const string Name = "node-a";

    private static readonly TimeSpan s_callTime = TimeSpan.FromMilliseconds(2);

    /// <summary>With the writers' concurrency, this gives the rate that the real client allows for status writes.</summary>
    private static readonly TimeSpan s_patchTime = TimeSpan.FromMilliseconds(80);

    /// <summary>The time after which a node that has nothing to do counts as finished. The leader waits up to a second for further changes.</summary>
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(1.5);

    private readonly SimulationRun _run = new(1);
    private readonly WorkMeter _meter = new();
    private readonly ApiState _api;
    private CountingStore? _store;

    public BurstNode(bool hasBgp)
    {
        _api = ApiState.Start(_run.Loop.Time, tracksOwners: false);
        _api.MostHistory = 1_000;
        _api.Load(Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "crds")));
        _api.LoadText($"{{apiVersion: v1, kind: Node, metadata: {{name: {Name}, labels: {{rack: r0}}}}}}");
        var store = new MemoryClusterStore();
        var options = new MachineSpec().Options.WithFeatures(("network-policy", "on")) with
        {
            ClusterCidrs = [Cidr.Parse("10.244.0.0/16")], NodePrefixLength = 24, ServiceCidrs = [Cidr.Parse("10.96.0.0/16")],
            Kubernetes = new KubernetesTarget(), Services = ServiceScope.Pods, FinalizeAfter = TimeSpan.Zero,
        };
        Machine = new SimulatedMachine(_run, new MachineSpec
        {
            Name = Name,
            Options = hasBgp ? options.With(SimulatedBgpSpeaker.Options) : options,
            Store = process => _store = new CountingStore(store, process.Time, s_callTime),
            Kubernetes = (process, services) =>
            {
                services.AddSingleton<IKubernetesApi>(Connect(process));
                if (hasBgp)
                    Speaker.AddTo(services);
            },
        })
        {
            Faults = new HostFaults { SlowestCall = s_callTime }, DiskFaults = new DiskFaults { SlowestCall = TimeSpan.Zero },
        };
        Machine.Switch.OnlyStores = true;
        _run.Loop.TimerLateness = TimeSpan.Zero;
        Settle(() => Machine.Agent.Core?.Readiness.Check().IsReady == true && Machine.Agent.Cluster!.IsLeader);
    }

    public SimulatedMachine Machine { get; }

    public SimulatedBgpSpeaker Speaker { get; } = new();

    public NodeState State => Machine.Agent.Core!.Fold.State;

    /// <summary>Creates or replaces an object.</summary>
    /// <param name="fields">The members beside its metadata, as JSON with single quotes.</param>
    /// <param name="labels">Its labels, in the same form.</param>
    public JsonObject Put(string plural, string name, string fields, string labels = "")
    {
        var (kind, ns) = Find(plural);
        var o = Parse($"{{'apiVersion': '{kind.ApiVersion}', 'kind': '{kind.Kind}', 'metadata': {{'name': '{name}', 'labels': {{{labels}}}}}, {fields}}}");
        if (Get(plural, name) is not { } stored)
            return _api.Create(kind, ns, o, WriteOptions.None);
        o["metadata"]!["resourceVersion"] = stored["metadata"]!["resourceVersion"]!.DeepClone();
        return _api.Replace(kind, ns, name, o, null, WriteOptions.None);
    }

    public void Delete(string plural, string name)
    {
        var (kind, ns) = Find(plural);
        _api.Delete(kind, ns, name, new DeleteOptions(GracePeriodSeconds: 0));
    }

    /// <summary>The last version of an object; null if it does not exist.</summary>
    public JsonObject? Get(string plural, string name)
    {
        var (kind, ns) = Find(plural);
        try
        {
            return _api.Get(kind, ns, name);
        }
        catch (ApiStatusException e) when (e.Code == 404)
        {
            return null;
        }
    }

    /// <summary>Creates a running pod, or changes its label <c>app</c>.</summary>
    public PodRef PutPod(string name, string node, string app, string? address)
    {
        var pod = Put("pods", name, $"'spec': {{'nodeName': '{node}', 'containers': [{{'name': 'main', 'image': 'none'}}]}}", $"'app': '{app}'");
        if (address is not null && pod["status"]?["podIPs"] is null)
        {
            pod["status"] = Parse($"{{'phase': 'Running', 'podIPs': [{{'ip': '{address}'}}]}}");
            _api.Replace(BuiltInKinds.Pods, "default", name, pod, "status", WriteOptions.None);
        }
        return new PodRef("default", name, $"{pod["metadata"]!["uid"]}");
    }

    /// <summary>Attaches ten pods of each of the workloads <c>a0</c> to <c>a9</c>.</summary>
    public void StartPods()
    {
        var runtime = new Runtime(_run, Machine);
        foreach (var i in Enumerable.Range(0, Scale.Of(100, 10)))
        {
            var attachment = AttachmentId.Parse($"p{i}/eth0");
            var pod = runtime.PodOf(attachment);
            pod.Object = PutPod($"p{i}", Name, $"a{i % 10}", null);
            var added = _run.Loop.Run(() => runtime.AddAsync(attachment));
            _run.Check(_run.Loop.RunUntil(() => added.IsCompleted, TimeSpan.FromMinutes(1)) && pod.IsAttached, $"p{i} is attached, but: {pod.Error}");
            PutPod($"p{i}", Name, $"a{i % 10}", pod.Addresses.Min);
        }
    }

    /// <summary>Sends a request for each object, one each millisecond, and measures until the agent has finished.</summary>
    public BurstCost Measure(int count, Action<int> request, Func<bool> isInEffect)
    {
        GC.Collect();
        var (loop, work, storeCommits, events) = (_run.Loop, _meter.Elapsed, _store!.Appends, Machine.Disk.LastOrdering);
        loop.WorkClock = () => _meter.Elapsed;
        var began = loop.Now;
        for (var sent = 0; sent < count; Run(TimeSpan.FromMilliseconds(1)))
        {
            _meter.Pause();
            for (; sent < count && sent <= (loop.Now - began).TotalMilliseconds; sent++)
                request(sent);
        }
        var lag = Settle(isInEffect) - began - TimeSpan.FromMilliseconds(count);
        loop.WorkClock = null;
        return new BurstCost(_meter.Elapsed - work, lag, _store.Appends - storeCommits, Machine.Disk.LastOrdering - events);
    }

    /// <summary>Runs until the condition holds, the flows are in sync, and the agent has written all statuses.</summary>
    /// <returns>When the condition first held with the flows in sync.</returns>
    public TimeSpan Settle(Func<bool> isInEffect)
    {
        var (loop, began) = (_run.Loop, _run.Loop.Now);
        while (!_meter.Exclude(() => isInEffect() && IsIdle(onlyTraffic: true)))
            RunOrFail();
        var inEffectAt = loop.Now;
        for (var busyAt = loop.Now; loop.Now - busyAt < s_quietTime; RunOrFail())
            busyAt = _meter.Exclude(() => IsIdle(onlyTraffic: false)) ? busyAt : loop.Now;
        return inEffectAt;

        void RunOrFail()
        {
            _run.Check(loop.Now - began < TimeSpan.FromMinutes(30), "the changes take effect within half an hour of virtual time");
            // A check reads all objects.
            Run(TimeSpan.FromMilliseconds(Math.Clamp((loop.Now - began).TotalMilliseconds / 20, 10, 1_000)));
        }
    }

    private static JsonObject Parse(string json) => JsonNode.Parse(json.Replace('\'', '"'))!.AsObject();

    private bool IsIdle(bool onlyTraffic) => Machine.Agent.Core!.Queues.GetStatus().All(queue => queue.Depth == 0 || onlyTraffic && queue.Applies is null);

    /// <remarks>The meter is resumed before each step, because a refused request does not resume it.</remarks>
    private void Run(TimeSpan time) => _run.Loop.RunUntil(() =>
    {
        _meter.Resume();
        return false;
    }, time, long.MaxValue / 2);

    private (ApiKind Kind, string? Namespace) Find(string plural) =>
        _api.Kinds.First(kind => kind.Plural == plural) is var found ? (found, found.IsNamespaced ? "default" : null) : default;

    private SimulatedKubernetesApi Connect(SimulatedProcess process) => new(_api)
    {
        Before = async (request, token) =>
        {
            await Task.Delay(request.Verb == "PATCH" ? s_patchTime : s_callTime, process.Time, token);
            _meter.Pause();
        },
        After = (_, _) =>
        {
            _meter.Resume();
            return Task.CompletedTask;
        },
    };
}

/// <param name="Lag">From the last request until all changes are in effect.</param>
/// <param name="NodeEvents">The events in the node's journal.</param>
internal sealed record BurstCost(TimeSpan ProcessorTime, TimeSpan Lag, long StoreCommits, long NodeEvents);
