using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Follows the cluster's policies and namespaces. Lives on the event loop.</summary>
/// <remarks>
/// These are few and change seldom, so each agent has them all. A cluster may lack the kinds ClusterNetworkPolicy and MultiNetworkPolicy, which come with
/// definitions of their own.
/// </remarks>
internal sealed class PolicyObjects
{
    private readonly Informer<NetworkPolicyObject, PolicySummary> _policies;
    private readonly Informer<ClusterNetworkPolicyObject, PolicySummary> _clusterPolicies;
    private readonly Informer<MultiNetworkPolicyObject, PolicySummary> _multiPolicies;
    private readonly Informer<AttachmentObject, AttachmentObject> _attachments;
    private readonly Informer<NamespaceObject, NamespaceSummary> _namespaces;

    /// <param name="policy">Called with each policy that has come, and with null for one that is gone.</param>
    /// <param name="ns">The same with a namespace.</param>
    /// <param name="attachment">Called with a network attachment's name and the virtual network to which it leads; null: none.</param>
    public PolicyObjects(IKubernetesApi api, TimeProvider time, AgentLog log, Func<double> jitter, Action<PolicyRef, PolicySummary?> policy,
        Action<string, NamespaceSummary?> ns, Action<string, NetworkName?> attachment)
    {
        _policies = Follow(NetworkPolicyObject.Resource, PolicyReader.Read, false);
        _clusterPolicies = Follow(ClusterNetworkPolicyObject.Resource, PolicyReader.Read, true);
        _multiPolicies = Follow(MultiNetworkPolicyObject.Resource, PolicyReader.Read, true);
        _attachments = new(api, AttachmentObject.Resource, ObjectQuery.All, o => o, time, log.Warn, jitter)
        {
            TakesCached = true,
            MayBeAbsent = true,
            Told = (key, seen) => attachment($"{key}", seen?.Network()),
        };
        _namespaces = new(api, NamespaceObject.Resource, ObjectQuery.All, NamespaceSummary.Of, time, log.Warn, jitter)
        {
            TakesCached = true,
            Told = (key, note) => ns(key.Name, note),
        };

        Informer<T, PolicySummary> Follow<T>(ResourceKind<T> kind, Func<T, PolicyDefinition> read, bool mayBeAbsent)
            where T : class, IApiObject =>
                new(api, kind, ObjectQuery.All, o => new PolicySummary(read(o), o.Metadata.Uid ?? "", o.Metadata.Generation ?? 0), time,
                log.Warn, jitter)
            {
                TakesCached = true,
                MayBeAbsent = mayBeAbsent,
                Told = (key, note) => policy(new PolicyRef(kind.Kind, key.Namespace, key.Name), note),
            };
    }

    /// <summary>All policies that are known. Those of a namespace in audit mode are marked as audited.</summary>
    public IEnumerable<PolicyDefinition> Definitions =>
        _policies.Objects.Values.Concat(_clusterPolicies.Objects.Values).Concat(_multiPolicies.Objects.Values).Select(n => n.Definition)
            .Select(p => p.Ref.Namespace is { } ns && _namespaces.Objects.GetValueOrDefault(new ObjectKey(null, ns)) is { IsAudited: true }
                ? p with { IsAudited = true } : p);

    /// <summary>The labels of all namespaces that are known.</summary>
    public IEnumerable<KeyValuePair<string, ImmutableSortedDictionary<string, string>>> Namespaces =>
        _namespaces.Objects.Select(n => KeyValuePair.Create(n.Key.Name, n.Value.Labels));

    /// <summary>Whether all have been read once that the agent may read.</summary>
    public bool HaveSynced => _policies.HasSynced && _namespaces.HasSynced
        && (_clusterPolicies.HasSynced || IsForbidden(_clusterPolicies.Fault)) && (_multiPolicies.HasSynced || IsForbidden(_multiPolicies.Fault))
        && (_multiPolicies.Objects.IsEmpty || _attachments.HasSynced || IsForbidden(_attachments.Fault));

    /// <summary>Whether the agent may not read policies at all, as with the roles of a release that knew none.</summary>
    public bool AreForbidden => !_policies.HasSynced && IsForbidden(_policies.Fault) || !_namespaces.HasSynced && IsForbidden(_namespaces.Fault);

    /// <summary>Why the API does not answer for policies; or null.</summary>
    public string? Fault => (_policies.Fault ?? _namespaces.Fault ?? _clusterPolicies.Fault ?? _multiPolicies.Fault ?? _attachments.Fault)?.Message;

    /// <summary>Follows them until cancelled.</summary>
    /// <param name="changed">Called after each change, also of <see cref="HaveSynced"/> and <see cref="Fault"/>.</param>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        await TaskGroup.RunAsync(term =>
            [
                _policies.RunAsync(term), _clusterPolicies.RunAsync(term), _multiPolicies.RunAsync(term), _namespaces.RunAsync(term),
                FollowAttachmentsAsync(term),
                .. new[] { _policies.Changed, _clusterPolicies.Changed, _multiPolicies.Changed, _attachments.Changed, _namespaces.Changed }
                    .Select(s => s.SubscribeAsync(changed, term)),
            ], cancellationToken);
    }

    /// <summary>Only MultiNetworkPolicies need them.</summary>
    private async Task FollowAttachmentsAsync(CancellationToken cancellationToken)
    {
        await _multiPolicies.Changed.UntilAsync(() => !_multiPolicies.Objects.IsEmpty, cancellationToken);
        await _attachments.RunAsync(cancellationToken);
    }

    private static bool IsForbidden(KubernetesException? fault) => fault?.Fault == ApiFault.Forbidden;
}

/// <summary>A policy as it was read, and which object that was.</summary>
internal sealed record PolicySummary(PolicyDefinition Definition, string Uid, long Generation);

/// <summary>What policies need of a namespace.</summary>
/// <param name="Problem">What is wrong with its annotation; null: nothing.</param>
internal sealed record NamespaceSummary(ImmutableSortedDictionary<string, string> Labels, bool LogsDrops, bool IsAudited, PolicyProblem? Problem)
{
    public static NamespaceSummary Of(NamespaceObject o)
    {
        var (logsDrops, problem) = PolicyReader.LogsDrops(o.Metadata);
        var (isAudited, auditProblem) = PolicyReader.IsAudited(o.Metadata);
        return new NamespaceSummary(o.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty, logsDrops, isAudited, auditProblem ?? problem);
    }
}
