using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Cilium.PolicyJson;

namespace Fabric.Cilium;

/// <summary>Finds the plain NetworkPolicies that mean something else under Fabric, and writes versions that keep Cilium's meaning.</summary>
/// <remarks>A rewritten NetworkPolicy means the same under both, so that it can be applied before the move, and stay after the way back.</remarks>
internal sealed class NetworkPolicyReview(SourceObject policy, ClusterRanges cluster, CiliumInput input, ConversionOutput output)
{
    private const string LastApplied = "kubectl.kubernetes.io/last-applied-configuration";

    private const string UpdateSource = "Put the rewritten policy where the original comes from, or the next release undoes it.";

    private bool _isRewritten, _needsIdentities;

    public static void Convert(CiliumInput input, ConversionOutput output)
    {
        var cluster = new ClusterRanges(input);
        foreach (var policy in input[SourceKinds.NetworkPolicy])
            new NetworkPolicyReview(policy, cluster, input, output).Review();
    }

    private static JsonObject Copy(JsonElement json) => JsonObject.Create(json.ValueKind == JsonValueKind.Object ? json : JsonElement.Parse("{}"))!;

    private void Review()
    {
        var subject = SelectionOf(policy.Spec);
        if (subject.NoMatch is { } noMatch)
        {
            output.Note(NoteKind.ChangedMeaning, policy, "spec.podSelector", $"{noMatch} So the policy has no effect today, and Fabric will enforce it.",
                "Check that its rules are complete, or delete it.");
            return;
        }
        _needsIdentities = subject.NeedsIdentity;
        var rewritten = WithPeers(KeepCiliumsMeaning);
        if (_isRewritten)
        {
            var metadata = output.Add(policy, SourceKinds.NetworkPolicy, rewritten, apiVersion: NetworkingV1).Json["metadata"]!;
            // Helm and Flux recognize their objects by these.
            foreach (var (field, entries) in new[] { ("labels", policy.Labels), ("annotations", policy.Annotations.Remove(LastApplied)) })
            {
                if (!entries.IsEmpty)
                    metadata[field] = new JsonObject(entries.Select(entry => KeyValuePair.Create(entry.Key, (JsonNode?)entry.Value)));
            }
        }
        if (_needsIdentities)
            AddTrafficPolicy(subject);
    }

    private PodSelection SelectionOf(JsonElement parent) => PodSelection.Of(Requirement.Read(parent.At("podSelector")), input.Config);

    /// <summary>A copy of the spec with other peers. A rule that loses all of them is removed, because it would match everyone.</summary>
    private JsonObject WithPeers(Func<JsonElement, string, JsonObject?> convert)
    {
        var spec = Copy(policy.Spec);
        spec["policyTypes"] ??= Texts(policy.Spec.ItemsAt("egress").Count > 0 ? ["Ingress", "Egress"] : ["Ingress"]);
        foreach (var direction in Direction.Both)
        {
            var rules = new List<JsonObject>();
            foreach (var (index, rule) in policy.Spec.ItemsAt(direction.Rules).Index())
            {
                var (peers, copy) = (rule.ItemsAt(direction.Peers), Copy(rule));
                var path = $"spec.{direction.Rules}[{index}].{direction.Peers}";
                copy[direction.Peers] = ListOrNull(peers.Select((peer, at) => convert(peer, $"{path}[{at}]")).OfType<JsonObject>());
                copy["ports"] = ListOrNull(rule.ItemsAt("ports").Select(Copy));
                if (peers.Count == 0 || copy[direction.Peers] is not null)
                    rules.Add(copy);
            }
            spec[direction.Rules] = ListOrNull(rules);
        }
        return spec;
    }

    /// <returns>Null if the peer must be removed.</returns>
    private JsonObject? KeepCiliumsMeaning(JsonElement peer, string field)
    {
        if (peer.At("ipBlock") is { } block)
            return WithoutCluster(peer, block, field);
        var selection = SelectionOf(peer);
        _needsIdentities |= selection.NeedsIdentity;
        if ((selection.NoMatch ?? selection.Loss) is not { } reason)
            return Copy(peer);
        _isRewritten = true;
        output.Note(NoteKind.ChangedMeaning, policy, field, $"{reason} The peer would allow more under Fabric, and is removed.",
            $"{UpdateSource} Keep the original if it was meant to allow these pods.");
        return null;
    }

    private JsonObject? WithoutCluster(JsonElement peer, JsonElement block, string field)
    {
        const string Reason = "Under Fabric an ipBlock also matches pods and nodes.";
        if (Cidr.ParseOrNull(ExternalPeers.Normalize(block.TextAt("cidr") ?? "")) is not { } cidr)
            return Copy(peer);
        Cidr[] excepted = [.. block.ItemsAt("except").Select(except => Cidr.ParseOrNull(ExternalPeers.Normalize($"{except}"))).OfType<Cidr>()];
        Cidr[] inside = [.. cluster.Ranges.Where(range => range.Overlaps(cidr) && !excepted.Any(except => except.Contains(range)))];
        if (inside.Length == 0)
            return Copy(peer);
        if (!cluster.IsKnown)
        {
            output.Note(NoteKind.ChangedMeaning, policy, field, $"{Reason} The input does not say where those are.",
                "Convert from the cluster, which excepts them, or write a TrafficPolicy with outside.");
            return Copy(peer);
        }
        _isRewritten = true;
        output.Note(NoteKind.ChangedMeaning, policy, field, $"{Reason} The rewritten policy excepts the pod CIDRs and today's nodes.",
            $"{UpdateSource} A TrafficPolicy with outside also excepts future nodes.");
        string[] except = [.. block.ItemsAt("except").Select(text => $"{text}"), .. inside.Select(range => $"{range}")];
        return inside.Any(range => range.Contains(cidr)) ? null : Block("ipBlock", $"{cidr}", except);
    }

    /// <summary>Adds a second policy for what a NetworkPolicy can't express under Fabric.</summary>
    private void AddTrafficPolicy(PodSelection subject)
    {
        var spec = (subject with { Namespaces = null }).ToJson(null);
        var converted = WithPeers(PeerOf);
        var types = converted["policyTypes"] as JsonArray ?? [];
        Direction[] isolated = [.. Direction.Both.Where(direction => types.Any(type => $"{type}" == direction.Type))];
        spec["isolate"] = Texts(isolated.Select(direction => direction.Type));
        foreach (var direction in subject.Loss is null ? isolated : [])
            spec[direction.Rules] = converted[direction.Rules]?.DeepClone();
        output.Add(policy, TrafficPolicy, spec);
        output.Note(NoteKind.ChangedMeaning, policy, null, "It selects by a label that only Cilium's identities have. A TrafficPolicy has that meaning.",
            "Delete the NetworkPolicy after the move.");

        JsonObject? PeerOf(JsonElement peer, string field)
        {
            if (peer.At("ipBlock") is { } block)
                return new JsonObject { ["outside"] = Copy(block) };
            var selection = SelectionOf(peer);
            if (peer.At("namespaceSelector") is { } namespaces)
                selection = selection with { Namespaces = [.. selection.Namespaces ?? [], .. Requirement.Read(namespaces)] };
            return (selection.NoMatch ?? selection.Loss) is null ? selection.ToJson(policy.Namespace) : null;
        }
    }
}
