using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Kubernetes.Pods;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Finds the files and fields behind a consequence: those of the changed objects that took part in it, before or after.</summary>
internal sealed class Responsibility(Scenario scenario)
{
    private const int MaxFields = 6;

    private readonly ILookup<(KindRole, string?), AppliedObject> _changes = scenario.Changes.Values.ToLookup(change => (change.Kind.Role, change.Id.Namespace));

    public ImmutableArray<ResponsibleField> Of(Prediction prediction)
    {
        var (before, leg) = (prediction.Before, prediction.Leg);
        Pod?[] clients = [before.Client.Pod, leg.Client.Pod], servers = [before.Server?.Pod, leg.Server?.Pod];
        var fields = leg.Failure switch
        {
            { Denial: { } denial } => OfDenial(denial, before, leg, prediction.Service),
            { Cause: Cause.Dropped or Cause.Unreachable } => OfAddresses([.. clients, .. servers]),
            null when prediction.Effect == Effect.Source => [.. OfService(prediction.Service, "externalTrafficPolicy"), .. OfAddresses(clients)],
            null => OfLabels(clients, key => !Workloads.IsVersionLabel(key)),
            var failure => [.. OfService(prediction.Service, failure.ServiceFields), .. OfEndpoints(servers, prediction.Service, failure)],
        };
        return Limit(fields);
    }

    public ImmutableArray<ResponsibleField> Of(Opening opening)
    {
        var subject = opening.Subject;
        var policies = opening.Rule is { } rule && FieldsOf(IdOf(rule.Policy), PathsOf(rule.Part)).ToArray() is [_, ..] own ? own
            : PoliciesOf([subject], opening.Direction);
        return Limit([.. policies, .. OfLabels([subject, opening.PeerPod], scenario.PolicyKeys.Contains)]);
    }

    public ImmutableArray<ResponsibleField> Of(Exposure exposure) => Limit(exposure.Before.Failure is { Denial: not null }
        ? [.. OfService(exposure.Service.Id, "externalTrafficPolicy", "ports"), .. PoliciesOf([exposure.Leg.Server?.Pod], PolicyDirection.Ingress)]
        : [.. OfService(exposure.Service.Id, [.. exposure.Before.Failure!.ServiceFields, "spec.type"]), .. exposure.Before.Failure.Cause == Cause.NoEndpoint
            ? OfEndpoints([exposure.Leg.Server?.Pod], exposure.Service.Id, exposure.Before.Failure) : []]);

    /// <summary>The changed policies of the namespace, or else the workloads whose pods its policies may count.</summary>
    public ImmutableArray<ResponsibleField> Of(BudgetExcess excess)
    {
        var policies = _changes[(KindRole.Policy, excess.Policy.Namespace)];
        var changes = policies.Any() ? policies : scenario.Changes.Values.Where(change => change.Kind.Role is KindRole.Workload or KindRole.Namespace);
        return Limit(changes.Select(change => new ResponsibleField(change.Proposed.File, change.Id, change.Action)));
    }

    public ImmutableArray<ResponsibleField> OfAddresses(Pod pod) => Limit(OfAddresses([pod]));

    public IEnumerable<ResponsibleField> OfService(ObjectId? service, params string[] paths)
    {
        if (service is null)
            return [];
        var slices = new[] { scenario.Now, scenario.Proposed }.SelectMany(objects => objects.Services.GetValueOrDefault(service)?.Slices ?? []);
        return [.. FieldsOf(service, paths), .. slices.SelectMany(slice => FieldsOf(slice.Id, "")), .. FieldsOf(NamespaceOf(service.Namespace!))];
    }

    private static ImmutableArray<ResponsibleField> Limit(IEnumerable<ResponsibleField> fields) => [.. fields.Distinct().Take(MaxFields)];

    private static ObjectId IdOf(PolicyRef policy) => new(policy.Kind, policy.Namespace, policy.Name);

    private static ObjectId NamespaceOf(string name) => new(EvaluatedKind.Namespace, null, name);

    /// <summary>The fields of a policy that decide about one direction, or one rule.</summary>
    private static string[] PathsOf(string part) =>
    [
        $"spec.{part}", "spec.podSelector", "spec.namespaceSelector", "spec.serviceAccounts", "spec.subject", "spec.policyTypes", "spec.isolate", "spec.tier",
        "spec.priority", "annotations",
    ];

    private IEnumerable<ResponsibleField> OfDenial(PolicyVerdict denial, Leg before, Leg leg, ObjectId? service)
    {
        var isEgress = denial.Direction == PolicyDirection.Egress;
        var direction = isEgress ? "egress" : "ingress";
        var former = (isEgress ? before.Egress : before.Ingress)?.Rule;
        // If a rule allowed it before, the other policies that isolate the pod have changed nothing.
        var deciding = denial.Rule is { } rule ? [rule.Policy] : former is { Tier: PolicyTier.NetworkPolicy } ? [] : denial.IsolatingPolicies;
        var hasOtherTarget = (before.Port, before.Server?.Pod?.Workload) != (leg.Port, leg.Server?.Pod?.Workload);
        Pod?[] ends = [before.Client.Pod, leg.Client.Pod, before.Server?.Pod, leg.Server?.Pod];
        var selectors = new[] { former?.Policy, denial.Rule?.Policy }.Concat(denial.IsolatingPolicies).OfType<PolicyRef>().SelectMany(KeysOf).ToHashSet();
        return
        [
            .. deciding.Concat(former is null ? [] : [former.Policy]).SelectMany(policy => FieldsOf(IdOf(policy), PathsOf(direction))),
            .. OfLabels(ends, selectors.Contains),
            .. selectors.Contains(PodInfo.ServiceAccountKey) ? ends.SelectMany(pod => FieldsOf(pod?.Owner, "serviceAccountName")) : [],
            .. hasOtherTarget ? OfService(service, "selector", "ports", "TrafficPolicy", "trafficDistribution", "service.kubernetes.io/topology") : [],
            .. former is { HasNamedPorts: true } || hasOtherTarget ? ends[2..].SelectMany(pod => FieldsOf(pod?.Owner, "ports")) : [],
            .. ends.SelectMany(pod => FieldsOf(pod?.Owner, "hostNetwork").Where(field => field.Change is not null)),
            .. ends.Any(pod => pod?.HasMoved == true) ? OfAddresses(ends) : [],
            .. FieldsOf(NamespaceOf(denial.Pod.Namespace), "annotations"),
        ];
    }

    private IEnumerable<string> KeysOf(PolicyRef policy) =>
        from objects in new[] { scenario.Now, scenario.Proposed }
        let definition = objects.Policies.GetValueOrDefault(IdOf(policy))
        from scope in (definition?.Rules ?? []).SelectMany(rule => rule.Peers?.Selectors ?? []).Select(peers => peers.Scope).Append(definition?.Subject)
        from requirement in scope is null ? [] : scope.Pods.Requirements.Concat(scope.Namespaces.Requirements)
        select requirement.Key;

    /// <summary>The changed policies that select one of the pods, now or afterwards.</summary>
    private IEnumerable<ResponsibleField> PoliciesOf(Pod?[] pods, PolicyDirection direction) =>
        from pod in pods.OfType<Pod>()
        from change in _changes[(KindRole.Policy, pod.Namespace)].Concat(_changes[(KindRole.Policy, null)])
        where new[] { scenario.Now, scenario.Proposed }.Any(objects => objects.Selects(objects.Policies.GetValueOrDefault(change.Id)?.Subject, pod))
        from field in FieldsOf(change.Id, PathsOf(direction == PolicyDirection.Egress ? "egress" : "ingress"))
        select field;

    private IEnumerable<ResponsibleField> OfEndpoints(Pod?[] servers, ObjectId? service, Failure failure)
    {
        var selected = new[] { scenario.Now, scenario.Proposed }
            .SelectMany(objects => service is null ? [] : objects.Services.GetValueOrDefault(service)?.Selector?.Keys ?? []).ToHashSet();
        if (failure.Cause is not (Cause.NoEndpoint or Cause.NoListener or Cause.NoPod or Cause.Lookup) && !failure.ServiceFields.Contains("selector"))
            return [];
        var pods = servers.OfType<Pod>().ToArray();
        return
        [
            .. pods.SelectMany(pod => LabelsOf(pod.Owner, selected.Contains)),
            .. pods.SelectMany(pod => FieldsOf(pod.Owner, "ports", "replicas")),
            .. pods.Where(scenario.Forecast.HasDowntime).SelectMany(pod => WholeOrFields(pod.Owner!)),
            .. pods.SelectMany(pod => FieldsOf(NamespaceOf(pod.Namespace))),
            .. pods.SelectMany(Drains),
        ];

        IEnumerable<ResponsibleField> WholeOrFields(ObjectId owner) =>
            FieldsOf(owner, "").DefaultIfEmpty(new ResponsibleField(scenario.Changes[owner].Proposed.File, owner, ObjectAction.Changed));
    }

    /// <summary>What decides about the pods' own addresses and egress IPs.</summary>
    private IEnumerable<ResponsibleField> OfAddresses(Pod?[] pods)
    {
        var egresses =
            from change in _changes[(KindRole.EgressAddress, null)]
            where new[] { scenario.Now, scenario.Proposed }.Any(objects => objects.Egresses.Any(egress =>
                egress.Name == change.Id.Name && pods.OfType<Pod>().Any(pod => objects.Selects(egress.Pods, pod))))
            select change;
        return
        [
            .. egresses.Concat(_changes[(KindRole.Pool, null)]).SelectMany(change => FieldsOf(change.Id, "spec")),
            .. pods.SelectMany(pod => FieldsOf(pod?.Owner, "annotations", "hostNetwork").Where(field => field.Change is not null)),
            .. OfLabels(pods, key => scenario.PolicyKeys.Contains(key) || scenario.NamespaceKeys.Contains(key) || pods.Any(pod => pod?.HasMoved == true)),
            .. pods.OfType<Pod>().SelectMany(Drains),
        ];
    }

    private IEnumerable<ResponsibleField> Drains(Pod pod) =>
        scenario.Forecast.IsEvicted(pod) ? [new ResponsibleField("--drain", new ObjectId("Node", null, pod.Node!), ObjectAction.Drained)] : [];

    /// <summary>The changed labels of the pods and of their namespaces.</summary>
    private IEnumerable<ResponsibleField> OfLabels(Pod?[] pods, Func<string, bool> isRelevant) => pods.OfType<Pod>().SelectMany(pod =>
        LabelsOf(pod.Owner, isRelevant).Concat(LabelsOf(NamespaceOf(pod.Namespace), key => isRelevant(key) || scenario.NamespaceKeys.Contains(key))));

    private IEnumerable<ResponsibleField> LabelsOf(ObjectId? id, Func<string, bool> isRelevant)
    {
        var template = id is null ? [] : EvaluatedKind.Named(id.Kind) is { Role: KindRole.Workload } kind ? kind.TemplatePath : [];
        var path = string.Join('.', [.. template, "metadata", "labels"]);
        return FieldsOf(id, path).Where(field => field.Change?.Path is not { } changed
            || changed == path || changed.StartsWith(path, StringComparison.Ordinal) && isRelevant(changed[(path.Length + 1)..]));
    }

    /// <summary>An object that is added or deleted is responsible as a whole.</summary>
    /// <param name="paths">Parts of the paths of the wanted fields.</param>
    private IEnumerable<ResponsibleField> FieldsOf(ObjectId? id, params string[] paths)
    {
        if (id is null || !scenario.Changes.TryGetValue(id, out var change))
            return [];
        var whole = new ResponsibleField(change.Proposed.File, id, change.Action);
        var fields = change.Fields.Where(field => paths.Any(path => field.Path.Contains(path, StringComparison.Ordinal)));
        return change is { Before: not null, After: not null } ? fields.Select(field => whole with { Change = field }) : [whole];
    }
}
