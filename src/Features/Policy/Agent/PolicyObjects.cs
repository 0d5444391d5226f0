using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Receives each version of the policies and namespaces, on the event loop.</summary>
public interface IPolicyObjectListener
{
    void Received(string kind, ObjectMeta metadata, JsonElement? spec);

    void Deleted(string kind, ObjectKey key);
}

/// <summary>Watches the cluster's policies and namespaces. Lives on the event loop.</summary>
/// <remarks>
/// They are few and rarely change, so each agent has all of them. A cluster may lack the kinds ClusterNetworkPolicy and MultiNetworkPolicy, which need
/// their own CRDs.
/// </remarks>
internal sealed class PolicyObjects
{
    private readonly Informer<NetworkPolicyObject, PolicySummary> _policies;
    private readonly Informer<ClusterNetworkPolicyObject, PolicySummary> _clusterPolicies;
    private readonly Informer<MultiNetworkPolicyObject, PolicySummary> _multiPolicies;
    private readonly Informer<AttachmentObject, AttachmentObject> _attachments;
    private readonly Informer<NamespaceObject, NamespaceSummary> _namespaces;

    /// <param name="policy">Called with each added or changed policy, and with null for a deleted one.</param>
    /// <param name="ns">The same for namespaces.</param>
    /// <param name="attachment">Called with a network attachment's name and its virtual network, or null if it has none.</param>
    public PolicyObjects(IKubernetesApi api, TimeProvider time, ILogger<PolicyObjects> log, Func<double> jitter, Action<PolicyRef, PolicySummary?> policy,
        Action<string, NamespaceSummary?> ns, Action<string, NetworkName?> attachment)
    {
        _policies = CreateInformer(NetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec, false);
        _clusterPolicies = CreateInformer(ClusterNetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec, true);
        _multiPolicies = CreateInformer(MultiNetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec, true);
        _attachments = new(api, AttachmentObject.Resource, ObjectQuery.All, o => o, time, log, jitter)
        {
            ListsFromCache = true,
            IsOptional = true,
            OnChanged = (key, seen) => attachment($"{key}", seen?.ParseNetwork()),
        };
        _namespaces = new(api, NamespaceObject.Resource, ObjectQuery.All, o => Notify(NamespaceObject.Resource, o, null, NamespaceSummary.Of(o)),
            time, log, jitter)
        {
            ListsFromCache = true,
            OnChanged = (key, summary) => ns(key.Name, NotifyIfDeleted(NamespaceObject.Resource, key, summary)),
        };

        Informer<T, PolicySummary> CreateInformer<T>(ResourceKind<T> kind, Func<T, PolicyDefinition> read, Func<T, JsonElement?> specOf, bool mayBeAbsent)
            where T : class, IApiObject =>
                new(api, kind, ObjectQuery.All, o => Notify(kind, o, specOf(o), new PolicySummary(read(o), o.Metadata.Uid ?? "", o.Metadata.Generation ?? 0)),
                time, log, jitter)
            {
                ListsFromCache = true,
                IsOptional = mayBeAbsent,
                OnChanged = (key, summary) => policy(new PolicyRef(kind.Kind, key.Namespace, key.Name), NotifyIfDeleted(kind, key, summary)),
            };
    }

    public IPolicyObjectListener? Listener { get; set; }

    /// <summary>All policies that are known. Those of a namespace in audit mode are marked as audited.</summary>
    public IEnumerable<PolicyDefinition> Definitions =>
        _policies.Objects.Values.Concat(_clusterPolicies.Objects.Values).Concat(_multiPolicies.Objects.Values).Select(n => n.Definition)
            .Select(p => p.Ref.Namespace is { } ns && _namespaces.Objects.GetValueOrDefault(new ObjectKey(null, ns)) is { IsAudited: true }
                ? p with { IsAudited = true } : p);

    /// <summary>The labels of all namespaces that are known.</summary>
    public IEnumerable<KeyValuePair<string, ImmutableSortedDictionary<string, string>>> Namespaces =>
        _namespaces.Objects.Select(n => KeyValuePair.Create(n.Key.Name, n.Value.Labels));

    /// <summary>Whether every kind has been read once. An optional kind that RBAC forbids is skipped, unless that would drop enforced policies.</summary>
    public bool HaveSynced(PolicyState enforced)
    {
        var (cluster, multi) = (ClusterNetworkPolicyObject.Resource, MultiNetworkPolicyObject.Resource);
        return _policies.HasSynced && _namespaces.HasSynced
            && (_clusterPolicies.HasSynced || MaySkip(_clusterPolicies.Fault, cluster)) && (_multiPolicies.HasSynced || MaySkip(_multiPolicies.Fault, multi))
            && (_multiPolicies.Objects.IsEmpty || _attachments.HasSynced || MaySkip(_attachments.Fault, multi));

        bool MaySkip(KubernetesException? fault, ResourceKind kind) => IsForbidden(fault) && !enforced.Rules.Values.Select(rule => rule.Policy)
            .Concat(enforced.Pods.Values.SelectMany(pod => (pod.IngressPolicies ?? []).Concat(pod.EgressPolicies ?? []))).Any(p => p.Kind == kind.Kind);
    }

    /// <summary>Whether the agent lacks permission to read policies, as with the RBAC roles of a release without policy support.</summary>
    public bool AreForbidden => !_policies.HasSynced && IsForbidden(_policies.Fault) || !_namespaces.HasSynced && IsForbidden(_namespaces.Fault);

    /// <summary>Why policies can't be read from the API, or null.</summary>
    public string? Fault => (_policies.Fault ?? _namespaces.Fault ?? _clusterPolicies.Fault ?? _multiPolicies.Fault ?? _attachments.Fault)?.Message;

    /// <summary>Watches the objects until cancelled.</summary>
    /// <param name="changed">Called after each change, including changes of <see cref="HaveSynced"/> and <see cref="Fault"/>.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        await TaskGroup.RunAsync(token =>
            [
                _policies.RunAsync(token), _clusterPolicies.RunAsync(token), _multiPolicies.RunAsync(token), _namespaces.RunAsync(token),
                FollowAttachmentsAsync(token),
                .. new[] { _policies.Changed, _clusterPolicies.Changed, _multiPolicies.Changed, _attachments.Changed, _namespaces.Changed }
                    .Select(s => s.SubscribeAsync(changed, token)),
            ], cancellationToken);
    }

    /// <summary>Watches network attachments once there is a MultiNetworkPolicy, because no other kind needs them.</summary>
    private async Task FollowAttachmentsAsync(CancellationToken cancellationToken)
    {
        await _multiPolicies.Changed.UntilAsync(() => !_multiPolicies.Objects.IsEmpty, cancellationToken);
        await _attachments.RunAsync(cancellationToken);
    }

    private TSummary Notify<TSummary>(ResourceKind kind, IApiObject received, JsonElement? spec, TSummary summary)
    {
        Listener?.Received(kind.Kind, received.Metadata, spec);
        return summary;
    }

    private TSummary? NotifyIfDeleted<TSummary>(ResourceKind kind, ObjectKey key, TSummary? summary)
    {
        if (summary is null)
            Listener?.Deleted(kind.Kind, key);
        return summary;
    }

    private static bool IsForbidden(KubernetesException? fault) => fault?.Fault == ApiFault.Forbidden;
}

/// <summary>A parsed policy, with the UID and generation of its object.</summary>
internal sealed record PolicySummary(PolicyDefinition Definition, string Uid, long Generation);

/// <summary>The namespace data that policies need.</summary>
/// <param name="Problem">The error in its annotations, or null.</param>
internal sealed record NamespaceSummary(ImmutableSortedDictionary<string, string> Labels, bool LogsDrops, bool IsAudited, PolicyProblem? Problem)
{
    public static NamespaceSummary Of(NamespaceObject o)
    {
        var (logsDrops, problem) = PolicyReader.LogsDrops(o.Metadata);
        var (isAudited, auditProblem) = PolicyReader.IsAudited(o.Metadata);
        return new NamespaceSummary(o.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty, logsDrops, isAudited, auditProblem ?? problem);
    }
}
