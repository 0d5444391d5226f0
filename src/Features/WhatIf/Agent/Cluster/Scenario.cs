using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>The cluster's objects and pods, with and without a change.</summary>
internal sealed class Scenario
{
    private readonly Dictionary<ObjectId, WorkloadSpec> _workloads = [];
    private readonly HashSet<ObjectId> _hooks;

    /// <exception cref="WhatIfException">The change is invalid.</exception>
    public Scenario(ProposedChange change, LiveObjects live, ClusterLayout layout)
    {
        (Change, Live, Nodes) = (change, live, new ClusterNodes(layout, live.Nodes));
        if (change.Drained.Except(Nodes.Names).FirstOrDefault() is { } unknown)
            throw new WhatIfException($"--drain {unknown}: there is no such node; kubectl get nodes lists them", "body", unknown);
        Objects = ObjectChanges.Apply(change, live);
        _hooks = [.. Objects.Where(applied => applied.Proposed.RunsFirst).Select(applied => applied.Id)];
        var parsed = new Dictionary<ObjectId, PolicyDefinition>();
        Now = new ObjectSet(live.Objects, ImmutableHashSet<ObjectId>.Empty, parsed, live.AssignedHints);
        var named = Objects.Select(applied => applied.Id).ToHashSet();
        Proposed = new ObjectSet(LiveObjectsWith(Objects), change.Enforces ? named : [],
            parsed.Where(policy => !named.Contains(policy.Key)).ToDictionary(), live.AssignedHints);
        Changes = Objects.Where(applied => applied.IsChanged || IsNewlyEnforced(applied.Id)).ToDictionary(applied => applied.Id);

        foreach (var (id, json) in live.Objects.Where(entry => EvaluatedKind.Named(entry.Key.Kind)!.Role == KindRole.Workload))
            _workloads[id] = WorkloadManifest.Read(EvaluatedKind.Named(id.Kind)!, json);
        foreach (var applied in Objects.Where(applied => applied.Kind.Role == KindRole.Workload))
            _workloads.TryAdd(applied.Id, (applied.Before ?? applied.After) is { } json ? WorkloadManifest.Read(applied.Kind, json) : new WorkloadSpec());
        PodScope[] scopes = [.. Now.PolicyScopes, .. Proposed.PolicyScopes, .. Now.Egresses.Concat(Proposed.Egresses).Select(egress => egress.Pods)];
        NamespaceKeys = [.. scopes.SelectMany(scope => scope.Namespaces.Requirements).Select(requirement => requirement.Key)];
        PolicyKeys = [.. scopes.SelectMany(scope => scope.Pods.Requirements).Select(requirement => requirement.Key)];
        var serviceKeys = Now.Services.Values.Concat(Proposed.Services.Values).SelectMany(service => service.Selector?.Keys ?? []);
        Factory = new PodFactory(_workloads, PolicyKeys.Concat(serviceKeys).ToHashSet(), Nodes);
        Forecast = new PodForecast(Objects, change.Drained, Now, Proposed, Factory, Nodes);
    }

    public ProposedChange Change { get; }

    public LiveObjects Live { get; }

    public ClusterNodes Nodes { get; }

    /// <summary>All evaluated objects that the change names.</summary>
    public ImmutableArray<AppliedObject> Objects { get; }

    /// <summary>Those of them that would differ from today's.</summary>
    public Dictionary<ObjectId, AppliedObject> Changes { get; }

    public ObjectSet Now { get; }

    public ObjectSet Proposed { get; }

    /// <summary>The objects while the hooks run that precede the change.</summary>
    public ObjectSet WithHooks => field ??=
        new ObjectSet(LiveObjectsWith(Objects.RemoveAll(applied => !applied.Proposed.RunsFirst)), ImmutableHashSet<ObjectId>.Empty, [], Live.AssignedHints);

    /// <summary>The keys of pod labels that policies and EgressAddresses select by.</summary>
    public HashSet<string> PolicyKeys { get; }

    /// <summary>The same for the labels of namespaces.</summary>
    public HashSet<string> NamespaceKeys { get; }

    public PodFactory Factory { get; }

    public PodForecast Forecast { get; }

    /// <summary>The pods in the API, including terminated ones.</summary>
    public List<Pod> Pods { get; } = [];

    public IEnumerable<Pod> LivePods => Pods.Where(pod => pod.Origin == PodOrigin.Live);

    /// <summary>A pod for each workload that has none now. Call it after <see cref="ReadPodsAsync"/>.</summary>
    public IReadOnlyList<Pod> DormantPods => field ??=
    [
        .. from id in _workloads.Keys.Except(LivePods.Select(pod => pod.Owner).OfType<ObjectId>())
           where _workloads[id].Template is not null && Changes.GetValueOrDefault(id) is not { Before: null }
           select Factory.FromTemplate(id, _workloads[id].Template!, PodOrigin.Dormant),
    ];

    /// <summary>Call it after <see cref="ReadPodsAsync"/>.</summary>
    public BudgetForecast Budgets => field ??= new BudgetForecast(this);

    /// <exception cref="KubernetesException">The API does not respond or rejects the request.</exception>
    public async Task ReadPodsAsync(IKubernetesReader api, CancellationToken cancellationToken)
    {
        await foreach (var pod in api.ListAllAsync(PodObject.Resource, ObjectQuery.All, LiveObjects.PageSize, cancellationToken))
            Pods.Add(Factory.FromObject(pod));
    }

    /// <summary>The current template of a workload; null if it is not known.</summary>
    public PodTemplate? TemplateOf(ObjectId? workload) =>
        workload is not null && Changes.GetValueOrDefault(workload) is not { Before: null } ? _workloads.GetValueOrDefault(workload)?.Template : null;

    /// <summary>The namespaces whose pods and Services have all connections that the objects may affect; null for all.</summary>
    public ImmutableHashSet<string>? NamespacesOf(IEnumerable<AppliedObject> objects)
    {
        var namespaces = LivePods.Where(pod => pod.Node is not null && Change.Drained.Contains(pod.Node)).Select(pod => pod.Namespace).ToHashSet();
        namespaces.UnionWith(Budgets.Excesses.Select(excess => excess.Policy.Namespace!));
        foreach (var applied in objects)
        {
            if (applied.Kind.Role == KindRole.Pool)
                return null;
            if ((applied.Kind.Role == KindRole.Namespace ? applied.Id.Name : applied.Id.Namespace) is { } own)
            {
                namespaces.Add(own);
                continue;
            }
            namespaces.UnionWith(
                from version in new[] { Now, Proposed }
                let scope = applied.Kind.Role == KindRole.Policy
                    ? version.Policies.GetValueOrDefault(applied.Id)?.Subject
                    : version.Egresses.FirstOrDefault(egress => egress.Name == applied.Id.Name)?.Pods
                from ns in scope is null ? [] : version.Namespaces.Keys
                where scope.Namespace is null ? scope.Namespaces.Matches(version.LabelsOf(ns)) : scope.Namespace == ns
                select ns);
        }
        return [.. namespaces];
    }

    /// <summary>Whether a pod of the proposed version would belong to a hook that precedes the change.</summary>
    public bool RunsFirst(Pod pod) => pod.Owner is { } owner && _hooks.Contains(owner);

    /// <summary>Whether a policy would leave audit mode.</summary>
    public bool IsNewlyEnforced(ObjectId id) =>
        Now.Policies.GetValueOrDefault(id) is { IsAudited: true } && Proposed.Policies.GetValueOrDefault(id) is { IsAudited: false };

    private Dictionary<ObjectId, JsonElement> LiveObjectsWith(ImmutableArray<AppliedObject> changes)
    {
        var objects = new Dictionary<ObjectId, JsonElement>(Live.Objects);
        foreach (var applied in changes)
        {
            if (applied.After is { } json)
                objects[applied.Id] = json;
            else
                objects.Remove(applied.Id);
        }
        var deleted = changes.Where(applied => applied is { Kind.Role: KindRole.Namespace, After: null }).Select(applied => applied.Id.Name).ToHashSet();
        return deleted.Count == 0 ? objects : objects.Where(entry => !deleted.Contains(entry.Key.Namespace ?? "")).ToDictionary();
    }
}
