using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Creates pods from objects, records and templates, and finds their workloads.</summary>
/// <param name="workloads">The workloads whose pods may exist now.</param>
/// <param name="selectedKeys">The label keys that any selector names.</param>
/// <param name="nodes">Gives example addresses to pods that have none.</param>
internal sealed class PodFactory(IReadOnlyDictionary<ObjectId, WorkloadSpec> workloads, IReadOnlySet<string> selectedKeys, ClusterNodes nodes)
{
    public const string DefaultAccount = "default";

    private const string HashLabel = "pod-template-hash", RevisionLabel = "controller-revision-hash";

    private static readonly ImmutableSortedDictionary<string, string> s_noLabels = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>The labels that controllers add to a template's.</summary>
    private static readonly HashSet<string> s_controllerLabels =
    [
        HashLabel, RevisionLabel, "pod-template-generation", "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index", "controller-uid", "job-name",
        "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name",
    ];

    private readonly ILookup<(string?, string), ObjectId> _byName = workloads.Keys.ToLookup(id => (id.Namespace, id.Name));
    private readonly ILookup<string?, ObjectId> _withSelector =
        workloads.Keys.Where(id => workloads[id].Selector is { IsEmpty: false }).ToLookup(id => id.Namespace);

    /// <summary>A pod in no namespace and without labels. It stands for pods that are not known, and for all that no selector names.</summary>
    public Pod Anonymous => field ??= Create(new PodInfo("", "", s_noLabels, nodes.ExampleAddresses(null), []), "", null) with { Origin = PodOrigin.Unknown };

    public static bool IsOfDeployment(Pod pod) => pod.Labels.ContainsKey(HashLabel);

    public Pod FromObject(PodObject json)
    {
        var (info, controller) = (PodInfoReader.Read(json), json.Metadata.OwnerReferences?.FirstOrDefault(owner => owner.Controller == true));
        var owner = controller is null ? FindOwner(info) : OwnerOf(info, controller);
        var isGone = PodInfoReader.IsTerminated(json) || json.Metadata.DeletionTimestamp is not null;
        return Create(info, owner?.Name ?? Workloads.NameOf(info.Name, info.Labels), json.Spec?.NodeName) with
        {
            Owner = owner,
            ControllerKind = controller?.Kind ?? (owner?.Kind == EvaluatedKind.Pod ? null : owner?.Kind),
            Ports = PodInfoReader.DeclaredPorts(json.Spec),
            HostPorts = HostPortsOf(json.Spec),
            Annotations = OwnAnnotations(json.Metadata.Annotations),
            Origin = isGone ? PodOrigin.Gone : PodOrigin.Live,
            IsReady = json.Status?.Conditions?.Any(condition => condition is { Type: "Ready", Status: "False" }) != true,
            Since = json.Metadata.CreationTimestamp ?? default,
        };
    }

    public Pod FromRecord(RecordedPod recorded, NodeName? node)
    {
        var info = new PodInfo(recorded.Namespace, recorded.Name, recorded.Labels.WithComparers(StringComparer.Ordinal), recorded.Addresses,
            [.. recorded.Ports.Select(port => new NamedPort(port.Name, port.Port))]) { Networks = recorded.Attachments };
        var owner = FindOwner(info);
        return Create(info, owner?.Name ?? Workloads.NameOf(info.Name, info.Labels), node?.Value) with
        {
            Owner = owner, ControllerKind = owner?.Kind, Ports = info.Ports, Origin = PodOrigin.Gone, Since = recorded.First,
        };
    }

    /// <summary>The pod of a workload that has none to start from.</summary>
    public Pod FromTemplate(ObjectId owner, PodTemplate template, PodOrigin origin)
    {
        var labels = owner.Kind == EvaluatedKind.StatefulSet ? s_noLabels.Add("statefulset.kubernetes.io/pod-name", $"{owner.Name}-0") : s_noLabels;
        labels = labels.Add(PodInfo.ServiceAccountKey, DefaultAccount);
        var blank = Create(new PodInfo(owner.Namespace!, owner.Name, labels, nodes.ExampleAddresses(null), []), owner.Name, null);
        return WithTemplate(blank with { Owner = owner, ControllerKind = owner.Kind }, null, template) with { Origin = origin };
    }

    /// <summary>The successor of a pod, in its place. Labels that webhooks or operators have added stay.</summary>
    /// <param name="old">The template that the pod comes from; null if it is not known.</param>
    public Pod WithTemplate(Pod pod, PodTemplate? old, PodTemplate template)
    {
        var replaced = old is null ? pod.Labels.Keys.Where(key => !s_controllerLabels.Contains(key)) : old.Metadata?.Labels?.Keys ?? [];
        var (isHostNetwork, ports) = (template.Spec?.HostNetwork == true, PodInfoReader.DeclaredPorts(template.Spec));
        // A sidecar that a webhook injects is in no template.
        var injected = old is null ? [] : pod.Ports.Except(PodInfoReader.DeclaredPorts(old.Spec));
        ports = [.. ports.Union(injected)];
        var labels = pod.Labels.RemoveRange(replaced).SetItems(template.Metadata?.Labels ?? s_noLabels);
        // A pod that has no service account is a static pod, and does not get the default one.
        var account = template.Spec?.ServiceAccountName is { Length: > 0 } named ? named
            : pod.Labels.ContainsKey(PodInfo.ServiceAccountKey) ? DefaultAccount : null;
        var info = pod.Info with
        {
            Labels = account is null ? labels : labels.SetItem(PodInfo.ServiceAccountKey, account),
            Ports = isHostNetwork ? [] : [.. ports.Where(port => port.Name.Length > 0)],
            IsHostNetwork = isHostNetwork,
            Addresses = isHostNetwork ? [] : pod.Info.Addresses.IsEmpty ? nodes.ExampleAddresses(pod.Node) : pod.Info.Addresses,
        };
        return pod with
        {
            Info = info, Variant = VariantOf(info), Ports = ports, HostPorts = HostPortsOf(template.Spec),
            Annotations = OwnAnnotations(template.Metadata?.Annotations),
        };
    }

    /// <summary>A hostNetwork pod serves all its ports at its node's address.</summary>
    private static ImmutableArray<int> HostPortsOf(PodSpec? spec) =>
    [
        .. (spec?.Containers ?? []).SelectMany(container => container.Ports ?? [])
            .Select(port => spec!.HostNetwork == true ? port.ContainerPort : port.HostPort).OfType<int>().Where(number => number > 0),
    ];

    private static ImmutableSortedDictionary<string, string>? OwnAnnotations(ImmutableSortedDictionary<string, string>? all) =>
        all?.Where(entry => entry.Key.StartsWith("fabric.cni.dev/", StringComparison.Ordinal)).ToArray() is [_, ..] own ? s_noLabels.AddRange(own) : null;

    private Pod Create(PodInfo info, string workload, string? node) => new(info, $"{info.Namespace}/{workload}", node, VariantOf(info));

    private string VariantOf(PodInfo pod) => string.Join(' ', pod.Namespace, pod.IsHostNetwork, string.Join(',', pod.Networks.Keys),
        string.Join(',', pod.Labels.Where(label => selectedKeys.Contains(label.Key)).Select(label => $"{label.Key}={label.Value}")),
        string.Join(',', pod.Ports.Select(port => $"{port.Name}={port.Port}").Order(StringComparer.Ordinal)));

    /// <summary>A Deployment names its ReplicaSets with the template's hash, and a CronJob its Jobs with the time.</summary>
    private ObjectId OwnerOf(PodInfo pod, OwnerReference controller)
    {
        var direct = new ObjectId(controller.Kind, pod.Namespace, controller.Name);
        var parentName = controller.Name[..Math.Max(0, controller.Name.LastIndexOf('-'))];
        var parent = new ObjectId(controller.Kind == EvaluatedKind.Job ? EvaluatedKind.CronJob : EvaluatedKind.Deployment, pod.Namespace, parentName);
        var isOfParent = controller.Kind switch
        {
            EvaluatedKind.ReplicaSet => pod.Labels.GetValueOrDefault(HashLabel) is { } hash && controller.Name == $"{parentName}-{hash}",
            EvaluatedKind.Job => !workloads.ContainsKey(direct) && (workloads.ContainsKey(parent) || Workloads.NameOf(pod.Name, pod.Labels) == parentName),
            _ => false,
        };
        // A static pod's controller is its Node.
        return isOfParent ? parent : controller.Kind == "Node" ? new ObjectId(EvaluatedKind.Pod, pod.Namespace, pod.Name) : direct;
    }

    /// <summary>Records have no owner references. The name is tried first, because selectors may overlap.</summary>
    private ObjectId? FindOwner(PodInfo pod)
    {
        if (new ObjectId(EvaluatedKind.Pod, pod.Namespace, pod.Name) is var itself && workloads.ContainsKey(itself))
            return itself;
        var named = _byName[(pod.Namespace, Workloads.NameOf(pod.Name, pod.Labels))].Concat(_byName[(pod.Namespace, Workloads.FromPodName(pod.Name))]);
        return named.Concat(_withSelector[pod.Namespace]).FirstOrDefault(id => workloads[id].Selector?.Matches(pod.Labels) ?? id.Kind != EvaluatedKind.Pod);
    }
}
