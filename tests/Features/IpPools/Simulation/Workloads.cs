using System.Text;
using System.Text.Json.Nodes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using static Fabric.Simulation.PoolWorld;

namespace Fabric.Simulation;

/// <summary>Plays kubelets, the garbage collector, and the controllers of namespaces, CRDs and one StatefulSet <c>db</c> in each namespace.</summary>
internal sealed class Workloads(SimulationRun run, PoolWorld world)
{
    public const string Pods = "pods", Claims = "podipclaims", Pools = "podippools", Namespaces = "namespaces";

    private const string Definitions = "customresourcedefinitions";

    private readonly ApiState _api = world.Kubernetes.State;
    private readonly SortedDictionary<string, Sandbox> _sandboxes = new(StringComparer.Ordinal);
    private int _statefulSets;

    /// <summary>The StatefulSets' uids and replicas, by namespace.</summary>
    public SortedDictionary<string, (string Uid, int Replicas)> StatefulSets { get; } = new(StringComparer.Ordinal);

    /// <summary>The namespaces that are being deleted.</summary>
    public SortedSet<string> Terminating { get; } = new(StringComparer.Ordinal);

    /// <summary>Called when a pod has got its addresses.</summary>
    public Action<Sandbox> Started { get; set; } = _ => { };

    public static JsonNode MetaOf(JsonObject o) => o["metadata"]!;

    public static string NameOf(JsonObject o) => $"{MetaOf(o)["name"]}";

    public static string? NamespaceOf(JsonObject o) => MetaOf(o)["namespace"]?.ToString();

    public static string? OwnerOf(JsonObject o) => MetaOf(o)["ownerReferences"]?.AsArray().FirstOrDefault()?["uid"]?.ToString();

    public static bool IsDeleting(JsonObject o) => MetaOf(o)["deletionTimestamp"] is not null;

    public static bool HasEnded(JsonObject pod) => $"{pod["status"]?["phase"]}" == "Succeeded";

    public Sandbox? SandboxOf(JsonObject pod) => _sandboxes.GetValueOrDefault($"{MetaOf(pod)["uid"]}");

    public bool Serves(string plural) => Find(Definitions, null, $"{plural}.fabric.cni.dev") is { } definition && !IsDeleting(definition);

    public bool IsUndefined(string plural) => KindOf(plural) is null;

    public List<JsonObject> List(string plural, string? ns = null) => KindOf(plural) is { } kind ? [.. _api.List(kind, new ListOptions(ns)).Items] : [];

    public JsonObject? Find(string plural, string? ns, string name) => List(plural, ns).Find(o => NameOf(o) == name);

    public void Delete(string plural, JsonObject o, long? graceSeconds = null) =>
        _api.Delete(KindOf(plural)!, NamespaceOf(o), NameOf(o), new DeleteOptions(GracePeriodSeconds: graceSeconds));

    public void Patch(string plural, JsonObject o, string merge, string? subresource = null) => _api.Patch(
        KindOf(plural)!, NamespaceOf(o), NameOf(o), new PatchRequest(PatchRequest.Merge, Encoding.UTF8.GetBytes(merge)), subresource, new WriteOptions("test"));

    public void CreateStatefulSet(string ns, int replicas) => StatefulSets[ns] = ($"set-{++_statefulSets}", replicas);

    /// <summary>As <c>kubectl delete --cascade=orphan</c>.</summary>
    public void Orphan(string ns)
    {
        StatefulSets.Remove(ns, out var set);
        foreach (var plural in (string[])[Pods, Claims])
            List(plural, ns).FindAll(o => OwnerOf(o) == set.Uid).ForEach(o => Patch(plural, o, """{"metadata": {"ownerReferences": null}}"""));
    }

    /// <summary>Marks a definition for deletion. It goes once all its objects have.</summary>
    public void DeleteDefinition(string plural)
    {
        var definition = Find(Definitions, null, $"{plural}.fabric.cni.dev")!;
        Patch(Definitions, definition, """{"metadata": {"finalizers": ["customresourcecleanup.apiextensions.k8s.io"]}}""");
        Delete(Definitions, definition);
    }

    public void ApplyDefinition(string plural) => _api.LoadText(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", $"{plural}.yaml")));

    /// <param name="metadata">More of its metadata, as YAML on one line.</param>
    public void CreatePod(string ns, string name, string metadata) => world.Kubernetes.Apply($$$"""
        {apiVersion: v1, kind: Pod, metadata: {name: {{{name}}}, namespace: {{{ns}}}, {{{metadata}}} },
         spec: {nodeName: {{{run.Random.Pick(world.Cluster.Machines).Spec.Name}}}, containers: [{name: main, image: none}]}}
        """);

    /// <summary>Lets time pass while the controllers run. Each acts on an object only now and then, so that their order varies.</summary>
    public void Pass(double seconds)
    {
        for (var end = run.Loop.Now + TimeSpan.FromSeconds(seconds); run.Loop.Now < end; run.Loop.RunFor(TimeSpan.FromMilliseconds(400)))
        {
            CollectGarbage();
            RunStatefulSets();
            foreach (var pod in List(Pods).Where(pod => SandboxOf(pod) is null))
                StartKubelet(pod);
        }
    }

    public void Await(Func<string?> findDifference)
    {
        for (var end = run.Loop.Now + TimeSpan.FromMinutes(10); findDifference() is { } difference; Pass(1))
            run.Check(run.Loop.Now < end, $"the cluster settles, but {difference}");
    }

    private ApiKind? KindOf(string plural) => _api.Kinds.FirstOrDefault(kind => kind.Plural == plural);

    private void CollectGarbage()
    {
        var owners = List(Pods).Select(pod => $"{MetaOf(pod)["uid"]}").Concat(StatefulSets.Values.Select(set => set.Uid)).ToHashSet(StringComparer.Ordinal);
        foreach (var plural in (string[])[Pods, Claims, Pools])
        {
            var isKindDeleted = plural != Pods && !Serves(plural);
            foreach (var o in List(plural).Where(o => !IsDeleting(o) && run.Random.Chance(0.4)))
            {
                if (isKindDeleted || Terminating.Contains(NamespaceOf(o) ?? "") || OwnerOf(o) is { } owner && !owners.Contains(owner))
                    Delete(plural, o);
            }
            if (isKindDeleted && List(plural) is [] && Find(Definitions, null, $"{plural}.fabric.cni.dev") is { } definition)
                Patch(Definitions, definition, """{"metadata": {"finalizers": null}}""");
        }
        foreach (var ns in Terminating.Where(ns => List(Pods, ns) is [] && List(Claims, ns) is []).ToList())
        {
            _api.RemoveNamespace(ns);
            Terminating.Remove(ns);
        }
    }

    private void RunStatefulSets()
    {
        foreach (var (ns, (uid, replicas)) in StatefulSets)
        {
            var owners = $$"""[{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "{{uid}}", "controller": true}]""";
            foreach (var ordinal in Enumerable.Range(0, 3).Where(_ => run.Random.Chance(0.5)))
            {
                var (name, pod) = ($"db-{ordinal}", Find(Pods, ns, $"db-{ordinal}"));
                if (pod is null && ordinal < replicas)
                    CreatePod(ns, name, $"labels: {{statefulset.kubernetes.io/pod-name: {name}}}, ownerReferences: {owners}");
                else if (pod is not null && OwnerOf(pod) is null && !IsDeleting(pod))
                    Patch(Pods, pod, $$$"""{"metadata": {"ownerReferences": {{{owners}}} }}""");
                else if (pod is not null && ordinal >= replicas)
                    Delete(Pods, pod);
            }
        }
    }

    private void StartKubelet(JsonObject pod)
    {
        var runtime = world.Cluster.Runtimes.First(r => r.Machine.Spec.Name == $"{pod["spec"]!["nodeName"]}");
        var sandbox = world.NewSandbox(runtime, new PodRef(NamespaceOf(pod)!, NameOf(pod), $"{MetaOf(pod)["uid"]}"));
        _sandboxes[sandbox.Pod.Uid] = sandbox;
        _ = run.Loop.Run(() => RunPodAsync(sandbox));
    }

    private async Task RunPodAsync(Sandbox sandbox)
    {
        var isJob = sandbox.Pod.Name.StartsWith("job", StringComparison.Ordinal);
        while (Current() is { } pod && !IsDeleting(pod) && !(isJob && sandbox.IsUp))
        {
            if (!sandbox.IsUp && await sandbox.DelAsync() && await sandbox.AddAsync())
                Started(sandbox);
            await Task.Delay(run.Random.UpTo(TimeSpan.FromSeconds(sandbox.IsUp ? 2 : 8)), run.Loop.Time);
        }
        while (!await sandbox.DelAsync())
            await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
        sandbox.State.Namespace.IsGone = true;
        if (Current() is { } finished && !IsDeleting(finished))
            Patch(Pods, finished, """{"status": {"phase": "Succeeded"}}""", "status");
        else if (Current() is { } deleted)
            Delete(Pods, deleted, graceSeconds: 0);

        JsonObject? Current() => Find(Pods, sandbox.Pod.Namespace, sandbox.Pod.Name) is { } pod && $"{MetaOf(pod)["uid"]}" == sandbox.Pod.Uid ? pod : null;
    }
}
