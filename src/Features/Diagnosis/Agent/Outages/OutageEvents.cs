using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis.Agent;

/// <summary>
/// The two Events of a workload whose connections fail: a warning, and the news that they work again. Each later outage counts them up. They are also
/// how the agents of the workload's pods agree on which of them reports.
/// </summary>
internal sealed class OutageEvents(IKubernetesApi api, NodeName node, TimeProvider time)
{
    public const string Failing = "ConnectionsFailing", Restored = "ConnectionsRestored";

    private const string Component = "fabric-node";

    /// <summary>The reporting agent renews its warning, so an older one has lost its agent.</summary>
    public static TimeSpan RenewInterval { get; } = TimeSpan.FromMinutes(2);

    /// <summary>The workload of a pod. Its uid lets <c>kubectl describe</c> show the Events.</summary>
    public async Task<InvolvedObject> FindWorkloadAsync(PodSummary pod, CancellationToken cancellationToken)
    {
        if (pod.Controller is not { } owner || owner.Kind == "Node")
            return new InvolvedObject("v1", "Pod", pod.Name, pod.Namespace, pod.Uid);
        var name = Workloads.FromPodName(pod.Name);
        if (owner.Kind != "ReplicaSet" || name == owner.Name)
            return new InvolvedObject(owner.ApiVersion, owner.Kind, owner.Name, pod.Namespace, owner.Uid);
        var deployment = await FindAsync(WorkloadObject.Deployments, pod.Namespace, name, cancellationToken);
        return new InvolvedObject(owner.ApiVersion, WorkloadObject.Deployments.Kind, name, pod.Namespace, deployment?.Metadata.Uid);
    }

    public async Task<DateTimeOffset?> FindCreationAsync(string ns, CancellationToken cancellationToken) =>
        (await FindAsync(NamespaceObject.Resource, null, ns, cancellationToken))?.Metadata.CreationTimestamp;

    /// <summary>The warning, and whether no Event has followed it that the connections work again.</summary>
    public async Task<(EventObject? Warning, bool IsOpen)> ReadAsync(InvolvedObject workload, CancellationToken cancellationToken) =>
        await GetAsync(workload, Failing, cancellationToken) is not { } warning ? (null, false)
        : (warning, !((await GetAsync(workload, Restored, cancellationToken))?.LastTimestamp >= warning.LastTimestamp));

    public bool IsFresh(EventObject warning) => time.GetUtcNow() - warning.LastTimestamp < 2.5 * RenewInterval;

    public async Task RestoreAsync(InvolvedObject workload, string message, CancellationToken cancellationToken) =>
        await WriteAsync(workload, Restored, await GetAsync(workload, Restored, cancellationToken), message, isNew: true, cancellationToken);

    /// <param name="known">The Event as it was read; null if there was none.</param>
    /// <param name="isNew">Whether it is a further occurrence, and not a renewal.</param>
    /// <returns>False if another agent has written it meanwhile.</returns>
    public async Task<bool> WriteAsync(
        InvolvedObject workload, string reason, EventObject? known, string message, bool isNew, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        try
        {
            if (known is null)
            {
                var (type, source) = (reason == Failing ? "Warning" : "Normal", new EventSource(Component, node.Value));
                var created = new EventObject(new ObjectMeta(NameOf(workload, reason), workload.Namespace), workload, reason, message, type, source,
                    now, now, 1, $"fabric.cni.dev/{Component}", node.Value);
                await api.CreateAsync(EventObject.Resource, created, cancellationToken);
                return true;
            }
            var patch = new JsonObject
            {
                ["metadata"] = new JsonObject { ["resourceVersion"] = known.Metadata.ResourceVersion },
                ["count"] = known.Count + (isNew ? 1 : 0),
                ["lastTimestamp"] = KubernetesTimeConverter.Format(now),
                ["message"] = EventObject.FormatMessage(message),
            };
            await api.PatchAsync(EventObject.Resource, workload.Namespace, known.Metadata.Name!,
                new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch.ToJsonString())),
                null, cancellationToken);
            return true;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.AlreadyExists or ApiFault.Conflict)
        {
            return false;
        }
    }

    private static string NameOf(InvolvedObject workload, string reason)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{workload.Uid}/{workload.Kind}/{workload.Name}/{reason}"));
        return $"{workload.Name[..Math.Min(workload.Name.Length, 200)].TrimEnd('.', '-')}.{Convert.ToHexStringLower(hash.AsSpan(0, 8))}";
    }

    /// <summary>The agent may list these kinds, and not get them.</summary>
    private async Task<T?> FindAsync<T>(ResourceKind<T> kind, string? ns, string name, CancellationToken cancellationToken)
        where T : class, IApiObject =>
        await api.ListAllAsync(kind, new ObjectQuery(ns, FieldSelector: $"metadata.name={name}"), 1, cancellationToken).FirstOrDefaultAsync(cancellationToken);

    private async Task<EventObject?> GetAsync(InvolvedObject workload, string reason, CancellationToken cancellationToken)
    {
        try
        {
            return await api.GetAsync(EventObject.Resource, workload.Namespace, NameOf(workload, reason), cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }
}
