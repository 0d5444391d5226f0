using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>Finds the mistakes for which the API server refuses a policy, or Cilium's agent ignores all of it (pkg/policy/api, Sanitize).</summary>
internal static class PolicyValidation
{
    /// <returns>The first mistake; null if there is none.</returns>
    public static (string Field, string Problem)? Check(JsonElement spec, string path, CiliumConfig config)
    {
        if (CheckOperators(spec, path).Concat(CheckRules(spec, path, config)).Take(1).ToArray() is [var first])
            return first;
        if (!Direction.Both.Any(direction => spec.ItemsAt(direction.Rules).Count + spec.ItemsAt(direction.DenyRules).Count > 0))
            return (path, "it has no rule");
        return spec.At("endpointSelector") is null == spec.At("nodeSelector") is null ? (path, "it must have either endpointSelector or nodeSelector") : null;
    }

    private static IEnumerable<(string, string)> CheckOperators(JsonElement json, string path)
    {
        if (!Requirement.Read(json).All(requirement => requirement.IsValid))
            return [(path, "an operator is unknown, or does not fit its values")];
        return json.FieldsAt().Where(field => field.Name != "matchLabels").SelectMany(field => CheckOperators(field.Value, $"{path}.{field.Name}")
            .Concat(field.Value.ItemsAt().SelectMany((item, index) => CheckOperators(item, $"{path}.{field.Name}[{index}]"))));
    }

    private static IEnumerable<(string, string)> CheckRules(JsonElement spec, string path, CiliumConfig config) =>
        from direction in Direction.Both
        from list in new[] { direction.Rules, direction.DenyRules }
        from rule in spec.ItemsAt(list).Index()
        from problem in CheckPeers(rule.Item, direction, config).Concat(CheckPorts(rule.Item, direction))
        select ($"{path}.{list}[{rule.Index}]", problem);

    private static IEnumerable<string> CheckPeers(JsonElement rule, Direction direction, CiliumConfig config)
    {
        if (direction.PeerLists.Where(name => rule.ItemsAt(name).Count > 0).ToArray() is [var one, var other, ..])
            yield return $"it combines {one} and {other}";
        if (ItemsOf("Nodes").Count > 0 && config.Source is not null && !config.IsOn("enable-node-selector-labels"))
            yield return "it selects nodes, and enable-node-selector-labels is off";
        foreach (var entity in ItemsOf("Entities").Select(entity => $"{entity}").Except(PeerConversion.Entities))
            yield return $"there is no entity {entity}";
        foreach (var name in ItemsOf("FQDNs").Where(name => name.At("matchName") is null == name.At("matchPattern") is null))
            yield return "an entry of toFQDNs must have either matchName or matchPattern";
        foreach (var name in ItemsOf("FQDNs").Where(name => name.TextAt("matchName")?.Contains('*', StringComparison.Ordinal) == true))
            yield return "a matchName has a wildcard";
        foreach (var set in ItemsOf("CIDRSet").Where(set => set.FieldsAt().Count(field => field.Name.StartsWith("cidr", StringComparison.Ordinal)) != 1))
            yield return "an entry must have one of cidr, cidrGroupRef and cidrGroupSelector";
        var cidrs = ItemsOf("CIDR").Concat(ItemsOf("CIDRSet").SelectMany(set => set.ItemsAt("except"))).Select(cidr => $"{cidr}")
            .Concat(ItemsOf("CIDRSet").Select(set => set.TextAt("cidr")).OfType<string>());
        foreach (var cidr in cidrs.Where(cidr => ExternalPeers.Normalize(cidr) is null))
            yield return $"{cidr} is not a CIDR";
        foreach (var set in ItemsOf("CIDRSet"))
        {
            if (CidrOf(set.At("cidr")) is { } block && set.ItemsAt("except").Any(except => CidrOf(except) is { } inner && !block.Contains(inner)))
                yield return $"an exception is not within {block}";
        }

        IReadOnlyList<JsonElement> ItemsOf(string kind) => rule.ItemsAt(direction.Peers + kind);

        static Cidr? CidrOf(JsonElement? text) => Cidr.ParseOrNull(ExternalPeers.Normalize($"{text}"));
    }

    private static IEnumerable<string> CheckPorts(JsonElement rule, Direction direction)
    {
        if (rule.ItemsAt("toPorts").Count > 0 && rule.ItemsAt("icmps").Count > 0)
            yield return "it combines toPorts and icmps";
        foreach (var entry in rule.ItemsAt("toPorts"))
        {
            var (ports, hasDns, hasHttp) = (entry.ItemsAt("ports"), entry.ItemsAt("rules", "dns").Count > 0, entry.ItemsAt("rules", "http").Count > 0);
            if (hasDns && (hasHttp || direction == Direction.Ingress || ports.Count == 0))
                yield return "DNS rules need egress, a port, and no other rules";
            if (hasHttp && ports.Any(port => PortConversion.ProtocolOf(port) != "TCP"))
                yield return "HTTP rules need the protocol TCP";
            if ((hasDns || hasHttp) && ports.Any(port => PortConversion.NumberOf(port.At("port")) == 0))
                yield return "DNS and HTTP rules can't have the port 0";
            foreach (var port in ports.Where(port => PortConversion.ProtocolOf(port) is "ANY" or "TCP" or "UDP" or "SCTP"))
            {
                if (PortConversion.NumberOf(port.At("port")) is null && !$"{port.At("port")}".Any(char.IsAsciiLetter))
                    yield return "a port is missing, or is greater than 65535";
            }
        }
    }
}
