using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Policy;
using static Fabric.Cilium.PolicyJson;

namespace Fabric.Cilium;

/// <summary>Converts CiliumNetworkPolicies and CiliumClusterwideNetworkPolicies: to a NetworkPolicy where that suffices, else to Fabric's own kinds.</summary>
internal sealed class PolicyConversion(SourceObject policy, CiliumInput input, ConversionOutput output)
{
    private bool IsClusterwide => policy.Kind == SourceKinds.ClusterwidePolicy;

    public static void Convert(CiliumInput input, ConversionOutput output)
    {
        SourceObject[] policies = [.. input[SourceKinds.ClusterwidePolicy], .. input[SourceKinds.Policy]];
        foreach (var policy in policies)
            new PolicyConversion(policy, input, output).Convert();
        PolicySettings.Convert(input, output, hasPolicies: policies.Length + input[SourceKinds.NetworkPolicy].Count > 0);
    }

    /// <summary>Whether a NetworkPolicy has all the fields that a rule uses.</summary>
    private static bool IsStandard(JsonObject rule, Direction direction) => rule["action"] is null
        && ItemsOf(rule, direction.Peers).SelectMany(peer => peer).All(field => field.Value is null || field.Key is "podSelector" or "namespaceSelector")
        && ItemsOf(rule, "ports").All(port => $"{port["protocol"]}" is "TCP" or "UDP" or "SCTP");

    private static IEnumerable<JsonObject> ItemsOf(JsonObject parent, string list) => (parent[list] as JsonArray ?? []).OfType<JsonObject>();

    private static JsonObject RuleOf(RuleContext context, JsonObject[]? peers, List<JsonObject>? ports) => new()
    {
        ["action"] = context.IsDeny ? "Deny" : null, [context.Direction.Peers] = ListOrNull(peers), ["ports"] = ListOrNull(ports),
    };

    private static JsonObject? ConvertRule(RuleContext context)
    {
        var (rule, direction) = (context.Rule, context.Direction);
        var unknown = context.Input.MistakesOf(context.Policy).FirstOrDefault(field => field.Path.StartsWith($"{context.Path}.", StringComparison.Ordinal));
        if (unknown is not null)
        {
            context.Unsupported(unknown.Path[(context.Path.Length + 1)..], "This field is not known, and might restrict the rule.",
                $"{SourceSchemas.AsSentence(unknown.Remedy)} If it is right, write the rule by hand.");
        }
        var needsAuthentication = rule.TextAt("authentication", "mode") is not (null or "disabled");
        if (needsAuthentication)
            context.Unsupported("authentication", "Fabric has no mutual authentication.", "If labels suffice to identify the peers, add the rule without it.");
        if (!context.IsDeny && (unknown is not null || needsAuthentication))
            return null;
        var (peers, ports) = (new PeerConversion(context).Convert(), PortConversion.Convert(context));
        if (context.IsDeny && direction == Direction.Ingress && (peers is null || peers.Any(peer => peer.ContainsKey("nodeSelector"))))
            context.Output.Note(NoteKind.Information, null, null, "No Deny rule keeps a node from its own pods, because of the kubelet's probes.");
        return peers is [] || ports is [] ? null : RuleOf(context, peers, ports);
    }

    /// <summary>A requirement restricts the rules of all policies for the pod, so only a Deny rule for the other pods has its effect.</summary>
    private static JsonObject? ConvertRequirements(RuleContext context)
    {
        if (context.Rule.ItemsAt(context.Direction.Requires) is not { Count: > 0 } selectors)
            return null;
        context.Note(NoteKind.Narrowed, context.Direction.Requires, "Pods that miss the requirement are denied, even if a rule for an entity allows them.",
            "Add the labels to the peers' selectors, and remove the Deny rule.");
        var deny = context with { IsDeny = true };
        var anyNamespace = new Requirement(PodSelection.NamespaceKey, Requirement.Exists, []);
        var required = selectors.Select(selector => Requirement.Read(selector)).SelectMany(labels =>
            context.IsClusterwide || PodSelection.Of(labels, context.Input.Config).Namespaces is not null ? labels
            // Without a known namespace, no pod meets this.
            : [.. labels, context.Policy.Namespace is { } ns ? Requirement.Equal(PodSelection.NamespaceKey, ns) : anyNamespace.Negate()]);
        JsonObject[] peers = [.. required.SelectMany(label => new PeerConversion(deny).Pods([anyNamespace, label.Negate()], context.Direction.Requires)!)];
        return peers is [] ? null : RuleOf(deny, peers, null);
    }

    private void Convert()
    {
        (JsonElement Spec, string Path)[] specs =
        [
            .. policy.Json.At("spec") is { } only ? new[] { (only, "spec") } : [],
            .. policy.Json.ItemsAt("specs").Select((spec, index) => (spec, $"specs[{index}]")),
        ];
        var mistake = specs.Length == 0 ? ("spec", "it has no rule")
            : specs.Select(entry => PolicyValidation.Check(entry.Spec, entry.Path, input.Config)).FirstOrDefault(found => found is not null);
        if (mistake is var (field, problem))
        {
            output.Note(NoteKind.LeftOut, policy, field, $"Cilium does not enforce this policy, because {problem}.",
                "If it should be enforced, correct it and convert it again.");
            return;
        }
        foreach (var (spec, path) in specs)
        {
            if (ReadSubject(spec, path) is { } subject)
                Convert(spec, path, subject);
        }
    }

    /// <returns>Null if it applies to no pod.</returns>
    private PodSelection? ReadSubject(JsonElement spec, string path)
    {
        if (spec.At("nodeSelector") is not null)
        {
            output.Note(NoteKind.MissingFeature, policy, $"{path}.nodeSelector", "Fabric has no firewall for nodes, so this policy is left out.",
                "Use the operating system's firewall.");
            return null;
        }
        var field = $"{path}.endpointSelector";
        // Cilium overwrites this label with the policy's namespace.
        var overwritten = IsClusterwide ? null : spec.TextAt("endpointSelector", "matchLabels", $"k8s:{PodSelection.NamespaceKey}");
        var labels = Requirement.Read(spec.At("endpointSelector"))
            .Where(label => !(label.Key == $"k8s:{PodSelection.NamespaceKey}" && label is { Operator: Requirement.In, Values: [var ns] } && ns == overwritten));
        var subject = PodSelection.Of(labels, input.Config);
        var (noMatch, loss) = (subject.NoMatch, subject.Loss);
        if (!IsClusterwide && subject.Namespaces is { IsEmpty: false } conditions)
        {
            var ns = policy.Namespace is null ? null : input.Find(SourceKinds.Namespace, null, policy.Namespace);
            if (ns is null && conditions.Any(label => label.Key != Selectors.NamespaceName))
                loss = "It selects by the labels of its namespace, which the input does not have.";
            else if (policy.Namespace is not null && !conditions.All(label => label.Matches(LabelOf(ns, label.Key))))
                noMatch = "Its own namespace does not match.";
        }
        if (noMatch is not null)
        {
            output.Note(NoteKind.Information, policy, field, $"{noMatch} So the policy applies to no pod, and is left out.");
            return null;
        }
        if (loss is not null)
        {
            output.Note(NoteKind.Narrowed, policy, field, $"{loss} The policy applies to more pods instead, without its allow rules.",
                "Select the pods by their labels, and convert it again.");
        }
        return subject with { Namespaces = IsClusterwide && subject.Namespaces is { IsEmpty: false } ? subject.Namespaces : null, Loss = loss };

        string? LabelOf(SourceObject? ns, string key) => key == Selectors.NamespaceName ? policy.Namespace : ns?.Labels.GetValueOrDefault(key);
    }

    private void Convert(JsonElement spec, string path, PodSelection subject)
    {
        var rules = Direction.Both.ToDictionary(direction => direction, direction => ListOrNull(ConvertRules(spec, path, direction, subject)));
        Direction[] isolated = [.. Direction.Both.Where(direction => Isolates(spec, direction))];
        Direction[] withRules = [.. Direction.Both.Where(d => rules[d] is not null)];
        if (isolated.Length + withRules.Length == 0)
        {
            output.Note(NoteKind.Information, policy, path, "Nothing of it is left that would have an effect under Fabric.");
            return;
        }
        // A NetworkPolicy of the same name would be overwritten.
        var isStandard = !IsClusterwide && subject.ServiceAccounts is null && input.Find(SourceKinds.NetworkPolicy, policy.Namespace, policy.Name) is null
            && withRules.All(direction => isolated.Contains(direction) && rules[direction]!.All(rule => IsStandard(rule!.AsObject(), direction)));
        var converted = subject.ToJson(null);
        converted["podSelector"] ??= new JsonObject();
        if (isStandard || !isolated.SequenceEqual(withRules))
            converted[isStandard ? "policyTypes" : "isolate"] = Texts(isolated.Select(direction => direction.Type));
        foreach (var direction in withRules)
            converted[direction.Rules] = rules[direction];
        var added = isStandard ? output.Add(policy, SourceKinds.NetworkPolicy, converted, apiVersion: NetworkingV1)
            : output.Add(policy, IsClusterwide ? ClusterTrafficPolicy : TrafficPolicy, converted);
        var annotations = new JsonObject();
        if (spec.TextAt("description") is { Length: > 0 } description)
            annotations["kubernetes.io/description"] = description.Trim();
        if (!PolicySettings.IsEnforced(input.Config))
            annotations[PolicyReader.Audit] = "true";
        if (annotations.Count > 0)
            added.Json["metadata"]!["annotations"] = annotations;
    }

    private IEnumerable<JsonObject> ConvertRules(JsonElement spec, string path, Direction direction, PodSelection subject) =>
        from list in new[] { direction.DenyRules, direction.Rules }
        from entry in spec.ItemsAt(list).Index()
        let context = new RuleContext(policy, entry.Item, $"{path}.{list}[{entry.Index}]", direction, list == direction.DenyRules, input, output)
        {
            Siblings = spec.ItemsAt(list),
        }
        from rule in new[] { ConvertRequirements(context), context.IsDeny || subject.Loss is null ? ConvertRule(context) : null }
        where rule is not null
        select rule;

    /// <summary>Deny rules isolate too. enableDefaultDeny has no effect for a direction without rules.</summary>
    private bool Isolates(JsonElement spec, Direction direction) => spec.ItemsAt(direction.Rules).Count + spec.ItemsAt(direction.DenyRules).Count > 0
        && (spec.At("enableDefaultDeny", direction.Rules)?.ValueKind != JsonValueKind.False || !input.Config.IsOn("enable-non-default-deny-policies", true));
}
