using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Cilium.PolicyJson;

namespace Fabric.Cilium;

/// <summary>Converts a rule's CIDRs and domain names. Under Cilium they match neither pods nor nodes.</summary>
internal sealed partial class ExternalPeers(RuleContext context)
{
    /// <summary>Cilium also takes an address without a length, and ignores the host bits.</summary>
    /// <returns>Null if the text is invalid.</returns>
    public static string? Normalize(string text) => FluxVariables.AreIn(text) ? text
        : AddressPrefix.TryParse(text, null, out var prefix) ? $"{prefix.Subnet}"
        : IpAddress.ParseOrNull(text) is { } address ? $"{new Cidr(address, address.Width)}" : null;

    /// <param name="item">A CIDR, or an entry of a CIDR set.</param>
    public JsonObject[] Blocks(JsonElement item, string field)
    {
        var matchesNodes = context.Input.Config.List("policy-cidr-match-mode").Contains("nodes");
        if (matchesNodes)
        {
            context.Unsupported(field, "With policy-cidr-match-mode, Cilium's CIDRs match nodes but no pods.",
                "Allow the nodes with nodeSelector or apiServer.");
        }
        var kind = matchesNodes && context.IsDeny ? "ipBlock" : "outside";
        var cidrs = item.ValueKind == JsonValueKind.String ? [item.GetString()!] : item.TextAt("cidr") is { } one ? [one] : CidrsOfGroups(item, field);
        string[] excepted = [.. item.ItemsAt("except").Select(except => Normalize($"{except}")).OfType<string>()];
        return
        [
            .. from cidr in cidrs.Select(Normalize).OfType<string>()
               where !excepted.Any(except => except == cidr || Contains(except, cidr) == true)
               select Block(kind, cidr, [.. excepted.Where(except => Contains(cidr, except) != false)]),
        ];
    }

    public JsonObject[] Domain(JsonElement item, string field)
    {
        var text = (item.TextAt("matchName") ?? item.TextAt("matchPattern") ?? "").Trim().TrimEnd('.');
        // Cilium's ** is Fabric's *, and its * stays within the label.
        var labels = text.Split('.').Select((label, index) => (label, index) switch
        {
            ("**", 0) => "*",
            ("*", 0) => DomainPattern.AnyLabel,
            _ => Stars().Replace(label, "*"),
        });
        var pattern = string.Join('.', labels);
        var normalized = DomainPattern.Normalize(Variable().Replace(pattern, "variable.example"), out var problem);
        if (normalized.EndsWith($".{context.Input.Config["cluster-domain"] ?? "cluster.local"}", StringComparison.Ordinal))
        {
            context.Note(NoteKind.Information, field, "Under Cilium, the name of a Service does not allow its pods. So it is left out.");
            return [];
        }
        if (problem is not null)
        {
            context.Unsupported(field, $"A domain {problem}.", "List the domains, or allow all external addresses with outside: {}.");
            return [];
        }
        return [new JsonObject { ["domain"] = FluxVariables.AreIn(pattern) ? pattern : normalized }];
    }

    /// <returns>Null if one has a variable.</returns>
    private static bool? Contains(string outer, string inner) =>
        (Cidr.ParseOrNull(outer), Cidr.ParseOrNull(inner)) is ({ } first, { } second) ? first.Contains(second) : null;

    [GeneratedRegex(@"\*+")]
    private static partial Regex Stars();

    [GeneratedRegex(@"\$\{[^}]*\}")]
    private static partial Regex Variable();

    private string[] CidrsOfGroups(JsonElement item, string field)
    {
        var selector = Requirement.Read(item.At("cidrGroupSelector"));
        var groups = context.Input[SourceKinds.CidrGroup].Where(group => item.TextAt("cidrGroupRef") is { } name ? group.Name == name
            : selector.All(label => label.Matches(group.Labels.GetValueOrDefault(label.Split().Key)))).ToArray();
        if (groups.Length == 0 && !context.Input.IsCluster)
        {
            context.Unsupported(field, "The input does not have this CiliumCIDRGroup.", "Add its file, or convert from the cluster.");
            return context.IsDeny ? ["0.0.0.0/0", "::/0"] : [];
        }
        context.Note(NoteKind.Information, field, "The CiliumCIDRGroup is replaced by its CIDRs.");
        return [.. groups.SelectMany(group => group.Spec.ItemsAt("externalCIDRs")).Select(cidr => $"{cidr}")];
    }
}
