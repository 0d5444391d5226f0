using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the spec of a ClusterNetworkPolicy (policy.networking.k8s.io/v1beta1).</summary>
/// <remarks>
/// A rule matches only what its object clearly specifies: invalid parts match nothing. For fields that may come from a newer API version, the API requires
/// failing closed: an Accept rule then matches nothing at all, and a Deny or Pass rule denies everything. A policy without a tier, priority or subject has
/// no rules.
/// </remarks>
internal static class ClusterPolicyReader
{
    public const int MaxPriority = 1000;

    /// <summary>The limit of rules per direction. It is well above the API's own limits of 25 rules, and 25 elements in each list.</summary>
    public const int MaxRules = 60;
    private const int MaxElements = 1000;

    public static PolicyDefinition Read(PolicyRef policy, JsonElement? spec, ProblemList problems)
    {
        var field = new ObjectField("spec", spec ?? default, problems);
        field.ReportUnknownFields("tier", "priority", "subject", "ingress", "egress");
        var tier = ReadEnum(field["tier"], ("Admin", PolicyTier.Admin), ("Baseline", PolicyTier.Baseline));
        var priority = field["priority"].Number(0, MaxPriority);
        var subject = ReadPods(field["subject"]);
        var domains = tier == PolicyTier.Admin ? new DomainReader(problems) : null;
        ImmutableArray<RuleDefinition> rules =
            [.. ReadRules(field["ingress"], PolicyDirection.Ingress, null), .. ReadRules(field["egress"], PolicyDirection.Egress, domains)];
        var isValid = tier is not null && priority is not null && subject is not null;
        return new PolicyDefinition
        {
            Ref = policy,
            Tier = tier ?? PolicyTier.Baseline,
            Priority = priority ?? MaxPriority,
            Subject = isValid ? subject : null,
            Rules = isValid ? rules : [],
        };
    }

    private static T? ReadEnum<T>(ObjectField field, params ReadOnlySpan<(string Name, T Value)> choices)
        where T : struct
    {
        var names = new List<string>();
        foreach (var (name, value) in choices)
        {
            if (field.Is(name))
                return value;
            names.Add(name);
        }
        field.AddError($"must be {string.Join(" or ", names)}");
        return null;
    }

    /// <summary>A subject, or a peer of an ingress rule: <c>namespaces</c> or <c>pods</c>.</summary>
    private static PodScope? ReadPods(ObjectField field) =>
        field.HasOnly("namespaces", "pods") && HasExactlyOne(field, "namespaces", "pods") ? ReadScope(field) : null;

    private static PodScope? ReadScope(ObjectField field)
    {
        if (field["namespaces"] is { IsMissing: false } namespacesField)
            return SelectorReader.Read(namespacesField) is { } selector ? PodScope.InNamespaces(selector, LabelSelector.All) : null;
        var podsField = field["pods"];
        return podsField.HasOnly("namespaceSelector", "podSelector")
            && SelectorReader.Read(podsField["namespaceSelector"]) is { } namespaces && SelectorReader.Read(podsField["podSelector"]) is { } pods
                ? PodScope.InNamespaces(namespaces, pods)
                : null;
    }

    private static bool HasExactlyOne(ObjectField field, params ReadOnlySpan<string> names)
    {
        var count = 0;
        foreach (var name in names)
            count += field[name].IsMissing ? 0 : 1;
        if (count != 1)
            field.AddError($"must have exactly one of {string.Join(", ", names!)}; it matches nothing");
        return count == 1;
    }

    /// <param name="domains">Null if the rules may have no domain names.</param>
    private static IEnumerable<RuleDefinition> ReadRules(ObjectField list, PolicyDirection direction, DomainReader? domains)
    {
        var (kind, peersName) = direction == PolicyDirection.Ingress ? ("ingress", "from") : ("egress", "to");
        foreach (var (index, rule) in (list.Items(MaxRules) ?? []).Index())
        {
            if (!rule.IsObject)
            {
                rule.AddError($"must be an object with the fields 'action' and '{peersName}'");
                continue;
            }
            var action = ReadEnum(rule["action"], ("Accept", PolicyAction.Accept), ("Deny", PolicyAction.Deny), ("Pass", PolicyAction.Pass));
            if (FindUnsupportedField(rule, peersName, direction) is { } part)
            {
                var isDenied = action is PolicyAction.Deny or PolicyAction.Pass;
                part.AddError($"Fabric does not support this, so the rule {(isDenied ? "denies everything" : "matches nothing")}");
                if (isDenied)
                    yield return new RuleDefinition($"{kind}[{index}]", direction, index, PolicyAction.Deny, null, null);
                continue;
            }
            var peers = ReadPeers(rule[peersName], direction, action == PolicyAction.Accept ? domains : null);
            if (!TryReadPorts(rule["protocols"], out var ports) || action is not { } validAction || peers is null)
                continue;
            if (ports is { Names.IsEmpty: false } && (!peers.Blocks.IsEmpty || peers.Selectors.Any(s => s.Scope is null)))
                rule["protocols"].AddError("nodes and networks have no named ports: for these peers, a port name matches only pods that define it");
            if (ports is { Names.IsEmpty: false } && !peers.Domains.IsEmpty)
                rule["protocols"].AddError("domain names have no named ports: give the port's number");
            yield return new RuleDefinition($"{kind}[{index}]", direction, index, validAction, peers, ports);
        }
    }

    /// <summary>The part of the rule that comes from a newer API version; null if there is none.</summary>
    private static ObjectField? FindUnsupportedField(ObjectField rule, string peersName, PolicyDirection direction)
    {
        if (rule.IsFromNewerApi("name", "action", peersName, "protocols"))
            return rule;
        foreach (var peer in ItemsOf(rule[peersName]))
        {
            if (direction == PolicyDirection.Ingress
                    ? peer.IsFromNewerApi("namespaces", "pods")
                    : peer.IsFromNewerApi("namespaces", "pods", "nodes", "networks", "domainNames"))
            {
                return peer;
            }
        }
        foreach (var protocol in ItemsOf(rule["protocols"]))
        {
            if (protocol.IsFromNewerApi("tcp", "udp", "sctp", "destinationNamedPort"))
                return protocol;
            foreach (var name in (string[])["tcp", "udp", "sctp"])
            {
                if (protocol[name].IsFromNewerApi("destinationPort"))
                    return protocol[name];
                if (protocol[name]["destinationPort"].IsFromNewerApi("number", "range"))
                    return protocol[name]["destinationPort"];
            }
        }
        return null;

        // A field that is not a list is reported where it is parsed.
        static ImmutableArray<ObjectField> ItemsOf(ObjectField list) => list.HasItems ? list.Items(int.MaxValue) ?? [] : [];
    }

    private static RulePeers? ReadPeers(ObjectField list, PolicyDirection direction, DomainReader? domains)
    {
        if (list.Items(MaxElements) is not { } items)
            return null;
        if (items.IsEmpty)
        {
            list.AddError("must have at least one peer; for everyone write namespaces: {} or networks; the rule matches nothing");
            return null;
        }
        var selectors = ImmutableArray.CreateBuilder<PeerSelector>();
        var blocks = ImmutableArray.CreateBuilder<IpBlock>();
        var names = new List<string>();
        foreach (var item in items)
        {
            if (direction == PolicyDirection.Egress)
                ReadEgressPeer(item, selectors, blocks, list => names.AddRange(ReadDomains(list, domains)));
            else if (ReadPods(item) is { } pods)
                selectors.Add(PeerSelector.Pods(pods));
        }
        return new RulePeers(selectors.ToImmutable(), blocks.ToImmutable()) { Domains = [.. names.Distinct()] };
    }

    private static IEnumerable<string> ReadDomains(ObjectField list, DomainReader? reader)
    {
        if (reader is null)
            list.AddError("only a rule with the action Accept in the tier Admin may have domain names; this peer matches nothing");
        return reader?.Read(list) ?? [];
    }

    private static void ReadEgressPeer(
        ObjectField item, ImmutableArray<PeerSelector>.Builder selectors, ImmutableArray<IpBlock>.Builder blocks, Action<ObjectField> readDomains)
    {
        if (!item.HasOnly("namespaces", "pods", "nodes", "networks", "domainNames")
            || !HasExactlyOne(item, "namespaces", "pods", "nodes", "networks", "domainNames"))
        {
            return;
        }
        if (!item["domainNames"].IsMissing)
        {
            readDomains(item["domainNames"]);
        }
        else if (item["nodes"] is { IsMissing: false } nodes)
        {
            if (SelectorReader.Read(nodes) is { } labels)
                selectors.Add(PeerSelector.Nodes(labels));
        }
        else if (item["networks"] is { IsMissing: false } networks)
        {
            blocks.AddRange((networks.Items(MaxElements) ?? []).Select(BlockReader.ReadCidr).OfType<Cidr>().Select(cidr => new IpBlock(cidr, [])));
        }
        else if (ReadScope(item) is { } pods)
        {
            selectors.Add(PeerSelector.Pods(pods));
        }
    }

    private static bool TryReadPorts(ObjectField list, out RulePorts? ports)
    {
        ports = null;
        if (list.IsMissing)
            return true;
        if (list.Items(MaxElements) is not { } items)
            return false;
        if (items.IsEmpty)
            list.AddError("must have at least one protocol; leave it out for all traffic; the rule matches nothing");
        var numbers = new List<PortRange>();
        var names = new List<PortName>();
        foreach (var item in items)
        {
            if (!item.HasOnly("tcp", "udp", "sctp", "destinationNamedPort") || !HasExactlyOne(item, "tcp", "udp", "sctp", "destinationNamedPort"))
                continue;
            if (item["destinationNamedPort"] is { IsMissing: false } named)
            {
                if (PortSets.ReadName(named) is { } name)
                    names.Add(new PortName(name));
                continue;
            }
            var (field, protocol) = !item["tcp"].IsMissing ? (item["tcp"], PortRange.Tcp)
                : !item["udp"].IsMissing ? (item["udp"], PortRange.Udp)
                : (item["sctp"], PortRange.Sctp);
            if (ReadPort(field, protocol) is { } port)
                numbers.Add(port);
        }
        ports = new RulePorts(PortSets.Union(numbers), [.. names.Distinct()]);
        return true;
    }

    private static PortRange? ReadPort(ObjectField protocol, byte number)
    {
        if (!protocol.HasOnly("destinationPort") || !HasExactlyOne(protocol, "destinationPort"))
            return null;
        var port = protocol["destinationPort"];
        if (!port.HasOnly("number", "range") || !HasExactlyOne(port, "number", "range"))
            return null;
        if (port["range"] is not { IsMissing: false } range)
            return port["number"].Number(1, ushort.MaxValue) is { } single ? new PortRange(number, (ushort)single) : null;
        return range.HasOnly("start", "end") && range["start"].Number(1, ushort.MaxValue) is { } start && range["end"].Number(start, ushort.MaxValue) is { } end
            ? new PortRange(number, (ushort)start, (ushort)end)
            : null;
    }
}
