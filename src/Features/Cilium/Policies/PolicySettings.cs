using System.Text.Json.Nodes;

namespace Fabric.Cilium;

/// <summary>Converts the settings of Cilium that apply to all policies.</summary>
internal static class PolicySettings
{
    public static bool IsEnforced(CiliumConfig config) => config["enable-policy"] != "never" && !config.IsOn("policy-audit-mode");

    public static void Convert(CiliumInput input, ConversionOutput output, bool hasPolicies)
    {
        var config = input.Config;
        if (config is { Source: { } source } && config["enable-policy"] == "always")
        {
            var spec = new JsonObject { ["podSelector"] = new JsonObject(), ["isolate"] = PolicyJson.Texts(Direction.Both.Select(direction => direction.Type)) };
            var added = output.Add(source with { Namespace = null }, PolicyJson.ClusterTrafficPolicy, spec, "default-deny");
            if (!IsEnforced(config))
                added.Json["metadata"]!["annotations"] = new JsonObject { [Policy.PolicyReader.Audit] = "true" };
        }
        if (!hasPolicies)
            return;
        if (input[SourceKinds.NetworkPolicy].Count > 0 && !(IsEnforced(config) && config.IsOn("enable-k8s-networkpolicy", true)))
        {
            output.Note(NoteKind.ChangedMeaning, config.Source, null, "Cilium does not enforce the NetworkPolicies here, and Fabric will.",
                $"To try them first, give their namespaces the annotation {Policy.PolicyReader.Audit}: \"true\".");
        }
        if (config["labels"] is not null || config["label-prefix-file"] is not null)
        {
            output.Note(NoteKind.ChangedMeaning, config.Source, "labels", "Cilium's selectors see only some labels here, and Fabric's see all.",
                "Check the selectors that use other labels.");
        }
    }
}
