using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Policy;

/// <summary>Reads policies. Invalid input never makes this fail: each error is recorded as a problem, and the valid parts still apply.</summary>
public static partial class PolicyReader
{
    /// <summary>The annotation with the network attachments that a MultiNetworkPolicy is for: a list of <c>namespace/name</c> or <c>name</c>.</summary>
    public const string PolicyFor = "k8s.v1.cni.cncf.io/policy-for";

    /// <summary>
    /// The annotation that turns on drop logging for a Namespace's isolated pods, or for a policy's Deny rules: <c>true</c> or <c>false</c>.
    /// </summary>
    public const string LogDrops = "fabric.cni.dev/log-drops";

    /// <summary>The annotation that puts a policy, or all policies of a Namespace, into audit mode: <c>true</c> or <c>false</c>.</summary>
    public const string Audit = "fabric.cni.dev/audit";

    /// <summary>The annotation with the domain names that a NetworkPolicy allows for egress: a list of <c>NAME[:PORT[-PORT][/PROTOCOL]]</c>.</summary>
    public const string EgressDomains = "fabric.cni.dev/egress-domains";

    public static PolicyDefinition Read(NetworkPolicyObject o)
    {
        var problems = new ProblemList();
        var policy = NamespacedPolicyReader.Read(Ref(NetworkPolicyObject.Resource, o), o.Spec, problems);
        if (o.Metadata.Annotations?.GetValueOrDefault(EgressDomains) is { } domains)
            policy = new DomainReader(problems).AddAnnotationRules(policy, domains);

        return ApplyAnnotations(policy, o.Metadata, problems);
    }

    public static PolicyDefinition Read(ClusterNetworkPolicyObject o) =>
        ReadWithDenyRules(o.Metadata, problems => ClusterPolicyReader.Read(Ref(ClusterNetworkPolicyObject.Resource, o), o.Spec, problems));

    public static PolicyDefinition Read(TrafficPolicyObject o) =>
        ReadWithDenyRules(o.Metadata, problems => TrafficPolicyReader.Read(Ref(TrafficPolicyObject.Resource, o), o.Spec, problems));

    public static PolicyDefinition Read(ClusterTrafficPolicyObject o) =>
        ReadWithDenyRules(o.Metadata, problems => TrafficPolicyReader.Read(Ref(ClusterTrafficPolicyObject.Resource, o), o.Spec, problems));

    /// <summary>The value of an object's <see cref="LogDrops"/> annotation, and its error, if any.</summary>
    public static (bool LogsDrops, PolicyProblem? Problem) LogsDrops(ObjectMeta metadata) => ReadFlag(metadata, LogDrops, "dropped packets are not logged");

    /// <summary>The value of an object's <see cref="Audit"/> annotation, and its error, if any.</summary>
    public static (bool IsAudited, PolicyProblem? Problem) IsAudited(ObjectMeta metadata) => ReadFlag(metadata, Audit, "audit mode is off");

    public static PolicyDefinition Read(MultiNetworkPolicyObject o)
    {
        var problems = new ProblemList();
        var policy = Ref(MultiNetworkPolicyObject.Resource, o);
        var attachments = ReadAttachments(o.Metadata, problems);
        return ApplyAnnotations(NamespacedPolicyReader.Read(policy, o.Spec, problems) with { Attachments = attachments }, o.Metadata, problems);
    }

    private static PolicyDefinition ReadWithDenyRules(ObjectMeta metadata, Func<ProblemList, PolicyDefinition> readSpec)
    {
        var problems = new ProblemList();
        var policy = readSpec(problems);
        if (LogsDrops(metadata) is var (logsDrops, problem) && problem is not null)
            problems.Add(problem);
        return ApplyAnnotations(policy with { LogsDrops = logsDrops }, metadata, problems);
    }

    private static PolicyDefinition ApplyAnnotations(PolicyDefinition policy, ObjectMeta metadata, ProblemList problems)
    {
        var (isAudited, problem) = IsAudited(metadata);
        if (problem is not null)
            problems.Add(problem);
        if (policy.Ref.Kind != NetworkPolicyObject.Resource.Kind && metadata.Annotations?.ContainsKey(EgressDomains) == true)
        {
            problems.Add(new PolicyProblem($"metadata.annotations[{EgressDomains}]", "set",
                "only a NetworkPolicy supports this annotation (in a ClusterNetworkPolicy, use domainNames; in a TrafficPolicy, domain); it has no effect"));
        }
        return policy with { IsAudited = isAudited, Problems = problems.ToImmutable() };
    }

    private static (bool, PolicyProblem?) ReadFlag(ObjectMeta metadata, string annotation, string consequence) =>
        metadata.Annotations?.GetValueOrDefault(annotation) switch
        {
            "true" => (true, null),
            null or "false" => (false, null),
            var other => (false, new PolicyProblem($"metadata.annotations[{annotation}]", other, $"must be true or false; {consequence}")),
        };

    public static PolicyRef Ref<T>(ResourceKind<T> kind, T o)
        where T : class, IApiObject => new(kind.Kind, kind.IsNamespaced ? o.Metadata.Namespace ?? "" : null, o.Metadata.Name ?? "");

    private static ImmutableArray<string> ReadAttachments(ObjectMeta metadata, ProblemList problems)
    {
        const string field = $"metadata.annotations[{PolicyFor}]";
        var text = metadata.Annotations?.GetValueOrDefault(PolicyFor) ?? "";
        var names = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (names.Length == 0)
            problems.Add(new PolicyProblem(field, text, "must name the network attachments, as NAMESPACE/NAME or NAME; the policy applies to no network"));
        var attachments = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var name in names)
        {
            var full = name.Contains('/', StringComparison.Ordinal) ? name : $"{metadata.Namespace}/{name}";
            if (AttachmentPattern().IsMatch(full))
                attachments.Add(full);
            else
                problems.Add(new PolicyProblem(field, name, "must be a network attachment's NAMESPACE/NAME or NAME; this entry is ignored"));
        }
        return [.. attachments];
    }

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9-]{0,62}/[a-z0-9][a-z0-9.-]{0,252}\z")]
    private static partial Regex AttachmentPattern();
}
