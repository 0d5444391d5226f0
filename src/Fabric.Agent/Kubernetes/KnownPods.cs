using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>The pods of this node, from a watch of these pods only.</summary>
public sealed class KnownPods : IKnownPods
{
    private readonly Informer<PodObject, PodSummary> _pods;

    /// <param name="jitter">Returns a number from 0 to 1 that lengthens a delay, so that the nodes don't send their requests at the same time.</param>
    public KnownPods(IKubernetesApi api, NodeName node, TimeProvider time, ILogger<KnownPods> log, Func<double> jitter) =>
        _pods = new Informer<PodObject, PodSummary>(api, PodObject.Resource, IKnownPods.Query(node.Value), Summarize, time, log, jitter)
        {
            // Otherwise each agent start would make etcd read all pods of the cluster. A pod that is missing here is fetched at its ADD.
            ListsFromCache = true,
            OnChanged = (key, summary) =>
            {
                if (summary is null)
                    Deleted?.Invoke(key.Namespace!, key.Name);
            },
        };

    public Action<PodSummary>? Changed { get; set; }

    /// <summary>Called on the loop with the namespace and name of each deleted pod.</summary>
    public Action<string, string>? Deleted { get; set; }

    /// <summary>Raised on the loop with each pod that is new or has changed.</summary>
    public event Action<PodObject>? Received;

    /// <summary>Raised when <see cref="All"/> has changed.</summary>
    public ChangeSignal CacheChanged => _pods.Changed;

    /// <summary>All pods of this node; null until the watch has synced.</summary>
    public IEnumerable<PodSummary>? All => _pods.HasSynced ? _pods.Objects.Values : null;

    public PodSummary? Find(string ns, string name) => _pods.Objects.GetValueOrDefault(new ObjectKey(ns, name));

    /// <summary>Exactly this pod, unless it has ended or is being deleted.</summary>
    public PodSummary? FindActive(PodRef pod) =>
        Find(pod.Namespace, pod.Name) is { IsTerminating: false, HasEnded: false } found && found.IsFor(pod) ? found : null;

    public Task RunAsync(CancellationToken cancellationToken) => _pods.RunAsync(cancellationToken);

    private PodSummary Summarize(PodObject pod)
    {
        var summary = PodSummary.Of(pod);
        Changed?.Invoke(summary);
        Received?.Invoke(pod);
        return summary;
    }
}

/// <summary>The pods of this node as reported by a watch. Used on the event loop.</summary>
public interface IKnownPods
{
    /// <summary>Null if the pod has not been reported, or is gone.</summary>
    PodSummary? Find(string ns, string name);

    /// <summary>Called on the loop with each pod that is new or has changed.</summary>
    Action<PodSummary>? Changed { get; set; }

    /// <summary>The pods to watch: those that the scheduler, or a manifest, has put on this node.</summary>
    static ObjectQuery Query(string node) => new(FieldSelector: $"spec.nodeName={node}");
}

/// <summary>The cached fields of a Pod. A node has hundreds of pods, and most of each object is not needed here.</summary>
/// <param name="MirrorOf">For the API's mirror of a static pod: the uid that the kubelet knows the pod by, which is the one in CNI_ARGS.</param>
public sealed record PodSummary(string Namespace, string Name, string Uid, string? MirrorOf, PodAnnotations Annotations)
{
    private const string MirrorKey = "kubernetes.io/config.mirror";

    /// <summary>Whether the pod is running with an address on the pod network, and is not being deleted.</summary>
    public bool HasPodNetwork { get; init; }

    /// <summary>Changes with every change of the object.</summary>
    public string ResourceVersion { get; init; } = "";

    /// <summary>Whether its containers have terminated permanently.</summary>
    public bool HasEnded { get; init; }

    public bool IsTerminating { get; init; }

    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>The workload that manages it; null for a bare pod.</summary>
    public OwnerReference? Controller { get; init; }

    /// <summary>Its annotations with the prefix <c>fabric.cni.dev/</c>, for features.</summary>
    private ImmutableArray<KeyValuePair<string, string>> FabricAnnotations { get; init; } = [];

    /// <summary>Its host ports, whichever plugin serves them.</summary>
    public ImmutableArray<HostPort> HostPorts { get; init; } = [];

    /// <summary>The pod's data for network policies; null in tests that don't need it.</summary>
    public PodInfo? PolicyInfo { get; init; }

    public static PodSummary Of(PodObject pod)
    {
        var (metadata, annotations) = (pod.Metadata, pod.Metadata.Annotations);
        return new PodSummary(metadata.Namespace ?? "", metadata.Name ?? "", metadata.Uid ?? "",
            annotations?.GetValueOrDefault(MirrorKey), PodAnnotations.Of(annotations))
        {
            ResourceVersion = metadata.ResourceVersion ?? "",
            HasPodNetwork = pod.Spec?.HostNetwork != true && pod.Status is { Phase: "Running", PodIP.Length: > 0 } && metadata.DeletionTimestamp is null,
            HasEnded = PodInfoReader.IsTerminated(pod),
            IsTerminating = metadata.DeletionTimestamp is not null,
            CreatedAt = metadata.CreationTimestamp,
            Controller = metadata.OwnerReferences?.FirstOrDefault(owner => owner.Controller == true),
            FabricAnnotations = [.. annotations?.Where(entry => entry.Key.StartsWith("fabric.cni.dev/", StringComparison.Ordinal)) ?? []],
            HostPorts = [.. PodInfoReader.HostPortsOf(pod)],
            PolicyInfo = PodInfoReader.Read(pod),
        };
    }

    /// <summary>One of Fabric's annotations. An empty one counts as missing.</summary>
    public string? Annotation(string key) => FabricAnnotations.FirstOrDefault(entry => entry.Key == key).Value?.Trim() is [_, ..] text ? text : null;

    /// <summary>The summary of a container's pod that does not exist in the API.</summary>
    public static PodSummary Placeholder(PodRef pod) => new(pod.Namespace, pod.Name, pod.Uid, null, PodAnnotations.None)
    {
        PolicyInfo = new PodInfo(pod.Namespace, pod.Name, ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal), [], []),
    };

    /// <summary>Whether this is exactly that pod, and not an earlier or later one of the same name. If the runtime gives no uid, the name is enough.</summary>
    public bool IsFor(PodRef pod) => Namespace == pod.Namespace && Name == pod.Name
        && (pod.Uid.Length == 0 || pod.Uid == Uid || pod.Uid == MirrorOf);
}
