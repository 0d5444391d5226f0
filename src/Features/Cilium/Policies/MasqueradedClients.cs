using System.Text.Json.Nodes;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Reports the ingress rules for outside addresses whose pods are behind a Service that hides its clients' addresses.</summary>
/// <remarks>Cilium's proxy keeps a pod's identity at a node port, and with DSR a client's address. Fabric's policies see only the forwarding node.</remarks>
internal static class MasqueradedClients
{
    private const string Remedy = "Set externalTrafficPolicy: Local on the Service.";

    public static void Report(CiliumInput input, ConversionOutput output)
    {
        SourceObject[] services = [.. input[SourceKinds.Service].Where(Masquerades)];
        foreach (var policy in output.Objects.Where(converted => converted.Kind is PolicyJson.TrafficPolicy or PolicyJson.ClusterTrafficPolicy))
        {
            var reasons = ItemsOf(policy.Json["spec"]?["ingress"]).SelectMany(ReasonsOf).Distinct().ToArray();
            if (reasons.Length == 0)
                continue;
            var exposing = services.Where(service => MaySelect(policy, service)).ToArray();
            foreach (var reason in reasons)
            {
                if (exposing.Length > 0)
                    output.Note(NoteKind.ChangedMeaning, policy.Source, $"with {string.Join(", ", exposing.Select(service => $"{service}"))}", reason, Remedy);
                // Files may lack the Services that charts create.
                else if (!input.IsCluster)
                    output.Note(NoteKind.Information, null, null, reason, Remedy);
            }
        }
    }

    private static bool Masquerades(SourceObject service) =>
        service.Spec.TextAt("type") is "NodePort" or "LoadBalancer" && service.Spec.TextAt("externalTrafficPolicy") != "Local";

    private static IEnumerable<JsonObject> ItemsOf(JsonNode? list) => (list as JsonArray ?? []).OfType<JsonObject>();

    private static IEnumerable<string> ReasonsOf(JsonObject rule) =>
        ItemsOf(rule["from"]).Select(peer => peer["outside"]).OfType<JsonObject>().Select(outside => (IsEveryAddress(outside), $"{rule["action"]}") switch
        {
            (true, "Deny") => "A Deny rule for the outside also denies pods that use another node's node port.",
            (true, _) => "A rule for the outside also admits pods that use another node's node port, even if another rule denies these pods.",
            (false, _) => "A CIDR, also in a Deny rule, does not match a client whose node port or LoadBalancer IP is on another node than the pod.",
        });

    private static bool IsEveryAddress(JsonObject outside) =>
        outside["except"] is null && (outside["cidr"] is not { } cidr || $"{cidr}".EndsWith("/0", StringComparison.Ordinal));

    /// <summary>The input has no pods, so only a label that both select by with different values rules it out.</summary>
    private static bool MaySelect(ConvertedObject policy, SourceObject service) =>
        (policy.Namespace is null || service.Namespace is null || policy.Namespace == service.Namespace)
        && (policy.Json["spec"]?["podSelector"]?["matchLabels"] as JsonObject ?? [])
            .All(label => service.Spec.TextAt("selector", label.Key) is not { } value || value == $"{label.Value}");
}
