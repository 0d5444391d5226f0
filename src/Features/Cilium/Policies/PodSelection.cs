using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Fabric.Cilium;

/// <summary>The pods that one of Cilium's endpoint selectors matches. It selects by an identity's labels, which are not quite those of the pod.</summary>
/// <param name="Namespaces">Null if the selector does not mention namespaces; empty for all.</param>
/// <param name="ServiceAccounts">Null for any.</param>
internal sealed partial record PodSelection(ImmutableArray<Requirement> Pods, ImmutableArray<Requirement>? Namespaces, ImmutableArray<string>? ServiceAccounts)
{
    public const string NamespaceKey = "io.kubernetes.pod.namespace", NamespaceLabelPrefix = "io.cilium.k8s.namespace.labels.";

    private const string ServiceAccountKey = "io.cilium.k8s.policy.serviceaccount", ClusterKey = "io.cilium.k8s.policy.cluster";

    /// <summary>Why it matches no pod under Cilium; null if it may match some.</summary>
    public string? NoMatch { get; private init; }

    /// <summary>Why a condition is missing here, so that this matches more pods than the original; null if it is exact.</summary>
    public string? Loss { get; init; }

    /// <summary>Whether it has a label that only Cilium's identities have.</summary>
    public bool NeedsIdentity { get; private init; }

    public static PodSelection Of(IEnumerable<Requirement> requirements, CiliumConfig config) =>
        requirements.Aggregate(new PodSelection([], null, null), (selection, requirement) => selection.With(requirement, config));

    /// <summary>The fields of a peer or of a policy's spec.</summary>
    /// <param name="ns">The policy's namespace, which need not be named; null if it has none, or that is not known.</param>
    public JsonObject ToJson(string? ns)
    {
        var isOwnNamespace = Namespaces is [{ Key: Selectors.NamespaceName, Operator: Requirement.In, Values: [var only] }] && only == ns;
        var namespaces = isOwnNamespace ? null : Namespaces;
        return new JsonObject
        {
            ["namespaceSelector"] = namespaces is { } known ? Requirement.Write(known) : null,
            ["podSelector"] = Pods.IsEmpty && namespaces is not null ? null : Requirement.Write(Pods),
            ["serviceAccounts"] = ServiceAccounts is { } accounts ? PolicyJson.Texts(accounts) : null,
        };
    }

    /// <summary>Cilium's default filter (pkg/labelsfilter), which matches the beginning of a key.</summary>
    [GeneratedRegex(@"^((io\.kubernetes|kubernetes\.io|k8s\.io|topology\.kubernetes\.io|.*beta\.kubernetes\.io|statefulset\.kubernetes\.io/pod-name)"
        + @"|apps\.kubernetes\.io/pod-index|batch\.kubernetes\.io/(job-completion-index|controller-uid)|pod-template-(generation|hash)"
        + @"|controller-(revision-hash|uid)|annotation|etcd_node)", RegexOptions.ExplicitCapture)]
    private static partial Regex OmittedLabel();

    private PodSelection With(Requirement requirement, CiliumConfig config)
    {
        var (source, key) = requirement.Split();
        if (source is not ("any" or "k8s"))
            return WithMissingLabel(requirement, $"No pod has the label {requirement.Key}.");
        if (key.StartsWith(NamespaceLabelPrefix, StringComparison.Ordinal))
            return WithNamespaces(requirement with { Key = key[NamespaceLabelPrefix.Length..] });
        return key switch
        {
            NamespaceKey when requirement.Operator == Requirement.Exists => WithNamespaces(),
            NamespaceKey => WithNamespaces(requirement with { Key = Selectors.NamespaceName }),
            ServiceAccountKey => WithServiceAccount(requirement) with { NeedsIdentity = true },
            ClusterKey => WithCluster(requirement, config) with { NeedsIdentity = true },
            _ when OmittedLabel().IsMatch(key) => WithMissingLabel(requirement, $"Cilium ignores the pod label {key}."),
            _ => this with { Pods = Pods.Add(requirement with { Key = key }) },
        };
    }

    private PodSelection WithMissingLabel(Requirement requirement, string reason) => requirement.Matches(null) ? this : this with { NoMatch = reason };

    private PodSelection WithNamespaces(params Requirement[] more) => this with { Namespaces = [.. Namespaces ?? [], .. more], NeedsIdentity = true };

    private PodSelection WithServiceAccount(Requirement requirement)
    {
        if (requirement.Operator == Requirement.NotIn)
            return this with { Loss = "Fabric can't exclude service accounts." };
        if (requirement.Operator == Requirement.Exists)
            return this;
        var accounts = requirement.Values.RemoveAll(account => ServiceAccounts?.Contains(account) == false);
        return accounts.IsEmpty ? this with { NoMatch = "No service account matches." } : this with { ServiceAccounts = accounts };
    }

    private PodSelection WithCluster(Requirement requirement, CiliumConfig config)
    {
        var name = config["cluster-name"] ?? "default";
        var isKnown = config.Source is not null && !FluxVariables.AreIn(name) && !requirement.Values.Any(FluxVariables.AreIn);
        return requirement.Matches(name) && (isKnown || requirement.Operator != Requirement.NotIn) ? this
            : isKnown ? this with { NoMatch = "It selects the pods of another cluster." }
            : this with { Loss = "It selects by the cluster's name, which the input does not have." };
    }
}
