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
/// They are few and rarely change, so each agent has all of them. A cluster may lack all kinds but NetworkPolicy, because they need their own CRDs.
/// </remarks>
internal sealed class PolicyObjects
{
    private readonly IPolicyWatch _policies, _multiPolicies;
    private readonly ImmutableArray<IPolicyWatch> _kinds;
    private readonly Informer<AttachmentObject, AttachmentObject> _attachments;
    private readonly Informer<NamespaceObject, NamespaceSummary> _namespaces;

    /// <param name="policy">Called with each added or changed policy, and with null for a deleted one.</param>
    /// <param name="ns">The same for namespaces.</param>
    /// <param name="attachment">Called with a network attachment's name and its virtual network, or null if it has none.</param>
    public PolicyObjects(IKubernetesApi api, TimeProvider time, ILogger<PolicyObjects> log, Func<double> jitter, Action<PolicyRef, PolicySummary?> policy,
        Action<string, NamespaceSummary?> ns, Action<string, NetworkName?> attachment)
    {
        _policies = Watch(NetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec);
        _multiPolicies = Watch(MultiNetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec);
        _kinds =
        [
            _policies, Watch(ClusterNetworkPolicyObject.Resource, PolicyReader.Read, o => o.Spec), _multiPolicies,
            Watch(TrafficPolicyObject.Resource, PolicyReader.Read, o => o.Spec), Watch(ClusterTrafficPolicyObject.Resource, PolicyReader.Read, o => o.Spec),
        ];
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

        IPolicyWatch Watch<T>(ResourceKind<T> kind, Func<T, PolicyDefinition> read, Func<T, JsonElement?> specOf)
            where T : class, IApiObject => new PolicyWatch<T>(kind, new(api, kind, ObjectQuery.All,
                o => Notify(kind, o, specOf(o), new PolicySummary(read(o), o.Metadata.Uid ?? "", o.Metadata.Generation ?? 0, o.Metadata.CreationTimestamp)),
                time, log, jitter)
            {
                ListsFromCache = true,
                IsOptional = kind.Kind != NetworkPolicyObject.Resource.Kind,
                OnChanged = (key, summary) => policy(new PolicyRef(kind.Kind, key.Namespace, key.Name), NotifyIfDeleted(kind, key, summary)),
            });
    }

    public IPolicyObjectListener? Listener { get; set; }

    /// <summary>All policies that are known. Those of a namespace in audit mode are marked as audited.</summary>
    public IEnumerable<PolicyDefinition> Definitions =>
        _kinds.SelectMany(watch => watch.Policies).Select(n => n.Definition)
            .Select(p => p.Ref.Namespace is { } ns && _namespaces.Objects.GetValueOrDefault(new ObjectKey(null, ns)) is { IsAudited: true }
                ? p with { IsAudited = true } : p);

    /// <summary>The labels of all namespaces that are known.</summary>
    public IEnumerable<KeyValuePair<string, ImmutableSortedDictionary<string, string>>> Namespaces =>
        _namespaces.Objects.Select(n => KeyValuePair.Create(n.Key.Name, n.Value.Labels));

    /// <summary>Whether every kind has been read once. An unreadable optional kind is skipped if none of its policies is known to apply here.</summary>
    public bool HaveSynced(PolicyState enforced)
    {
        return _policies.HasSynced && _namespaces.HasSynced && _kinds.All(watch => watch.HasSynced || MaySkip(watch.Fault, watch.Kind))
            && (!_multiPolicies.Policies.Any() || _attachments.HasSynced || MaySkip(_attachments.Fault, _multiPolicies.Kind));

        bool MaySkip(KubernetesException? fault, ResourceKind kind) => IsLasting(fault) && enforced.HasSynced
            && !enforced.Rules.Values.Select(rule => rule.Policy)
                .Concat(enforced.Pods.Values.SelectMany(pod => (pod.IngressPolicies ?? []).Concat(pod.EgressPolicies ?? []))).Any(p => p.Kind == kind.Kind);
    }

    public bool HaveNamespacesSynced => _namespaces.HasSynced;

    /// <summary>Why some policies can't be read although the API server answers, or null. Unlike in an outage, users can still create them.</summary>
    public string? LastingFault => _kinds.Select(watch => watch.Fault).Concat([_namespaces.Fault, _attachments.Fault]).FirstOrDefault(IsLasting) switch
    {
        null => null,
        { Fault: ApiFault.Forbidden } forbidden => $"{forbidden.Message}; apply the ClusterRole of this release's manifests",
        var fault => fault.Message,
    };

    /// <summary>Why policies can't be read from the API, or null.</summary>
    public string? Fault =>
        (_policies.Fault ?? _namespaces.Fault ?? _kinds.Select(watch => watch.Fault).FirstOrDefault(fault => fault is not null) ?? _attachments.Fault)?.Message;

    /// <summary>Watches the objects until cancelled.</summary>
    /// <param name="changed">Called after each change, including changes of <see cref="HaveSynced"/> and <see cref="Fault"/>.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        await TaskGroup.RunAsync(token =>
            [
                .. _kinds.Select(watch => watch.RunAsync(token)), _namespaces.RunAsync(token), FollowAttachmentsAsync(token),
                .. _kinds.Select(watch => watch.Changed).Concat([_attachments.Changed, _namespaces.Changed]).Select(s => s.SubscribeAsync(changed, token)),
            ], cancellationToken);
    }

    /// <summary>Watches network attachments once there is a MultiNetworkPolicy, because no other kind needs them.</summary>
    private async Task FollowAttachmentsAsync(CancellationToken cancellationToken)
    {
        await _multiPolicies.Changed.UntilAsync(() => _multiPolicies.Policies.Any(), cancellationToken);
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

    private static bool IsLasting(KubernetesException? fault) => fault?.Fault is ApiFault.Forbidden or ApiFault.UnsupportedVersion;
}

/// <summary>A parsed policy, with the UID and generation of its object.</summary>
internal sealed record PolicySummary(PolicyDefinition Definition, string Uid, long Generation, DateTimeOffset? Created = null);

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
