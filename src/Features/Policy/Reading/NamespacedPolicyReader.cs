using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Reads the spec of a NetworkPolicy (networking.k8s.io/v1). A MultiNetworkPolicy has the same spec.</summary>
/// <remarks>An invalid part allows nothing, whether it is a peer, a port, or a whole rule with invalid lists.</remarks>
internal sealed class NamespacedPolicyReader
{
    private const int MaxRules = 2000;
    private const int MaxPeers = 2000;
    private const int MaxPorts = 2000;

    private readonly string _ns;
    private readonly BlockReader _blocks = new();

    private NamespacedPolicyReader(string ns) => _ns = ns;

    public static PolicyDefinition Read(PolicyRef policy, JsonElement? spec, ProblemList problems) =>
        new NamespacedPolicyReader(policy.Namespace ?? "").Read(policy, new ObjectField("spec", spec ?? default, problems));

    private PolicyDefinition Read(PolicyRef policy, ObjectField field)
    {
        var isReadable = field.IsMissing || field.IsObject;
        if (!field.IsMissing)
            field.ReportUnknownFields("podSelector", "policyTypes", "ingress", "egress");
        var (isIngress, isEgress) = ReadPolicyTypes(field);
        var rules = ImmutableArray.CreateBuilder<RuleDefinition>();
        if (isIngress)
            rules.AddRange(ReadRules(field["ingress"], PolicyDirection.Ingress));
        if (isEgress)
            rules.AddRange(ReadRules(field["egress"], PolicyDirection.Egress));
        return new PolicyDefinition
        {
            Ref = policy,
            Subject = isReadable && SelectorReader.Read(field["podSelector"]) is { } pods ? PodScope.InNamespace(_ns, pods) : null,
            IsolatesIngress = isIngress,
            IsolatesEgress = isEgress,
            Rules = rules.ToImmutable(),
        };
    }

    /// <summary>Without explicit types, a policy applies to ingress, and also to egress if it has egress rules.</summary>
    private static (bool IsIngress, bool IsEgress) ReadPolicyTypes(ObjectField spec)
    {
        var types = spec["policyTypes"].Items(int.MaxValue);
        if (types is not { IsEmpty: false } declared)
            return (true, spec["egress"].HasItems);
        var (isIngress, isEgress) = (false, false);
        foreach (var type in declared)
        {
            const string expected = "Ingress or Egress";
            if (type.Text(expected) is not { } name)
                continue;
            isIngress |= name == "Ingress";
            isEgress |= name == "Egress";
            if (name is not ("Ingress" or "Egress"))
                type.AddError($"must be {expected}");
        }
        return (isIngress, isEgress);
    }

    private IEnumerable<RuleDefinition> ReadRules(ObjectField list, PolicyDirection direction)
    {
        var (kind, peersName) = direction == PolicyDirection.Ingress ? ("ingress", "from") : ("egress", "to");
        foreach (var (index, rule) in (list.Items(MaxRules) ?? []).Index())
        {
            if (rule.HasOnly(peersName, "ports") && TryReadPeers(rule[peersName], out var peers) && TryReadPorts(rule["ports"], out var ports))
                yield return new RuleDefinition($"{kind}[{index}]", direction, index, PolicyAction.Accept, peers, ports);
        }
    }

    private bool TryReadPeers(ObjectField list, out RulePeers? peers)
    {
        peers = null;
        if (list.Items(MaxPeers) is not { } items)
            return false;
        if (items.IsEmpty)
            return true;
        var selectors = ImmutableArray.CreateBuilder<PeerSelector>();
        var blocks = ImmutableArray.CreateBuilder<IpBlock>();
        foreach (var item in items)
        {
            if (!item.HasOnly("podSelector", "namespaceSelector", "ipBlock"))
                continue;
            var (pods, namespaces, block) = (item["podSelector"], item["namespaceSelector"], item["ipBlock"]);
            if (pods.IsMissing && namespaces.IsMissing && block.IsMissing)
                item.AddError("must have podSelector, namespaceSelector or ipBlock; it matches nothing");
            else if (!block.IsMissing && !(pods.IsMissing && namespaces.IsMissing))
                item.AddError("must not have ipBlock together with a selector: use two peers; it matches nothing");
            else if (!block.IsMissing && _blocks.Read(block) is { } read)
                blocks.Add(read);
            else if (block.IsMissing && SelectorReader.ReadScope(item, _ns) is { } scope)
                selectors.Add(PeerSelector.Pods(scope));
        }
        peers = new RulePeers(selectors.ToImmutable(), blocks.ToImmutable());
        return true;
    }

    private static bool TryReadPorts(ObjectField list, out RulePorts? ports)
    {
        var items = list.Items(MaxPorts);
        ports = items is { IsEmpty: false } entries ? PortReader.Read(entries, allowsIcmp: false) : null;
        return items is not null;
    }
}
