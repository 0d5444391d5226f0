using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the spec of a NetworkPolicy (networking.k8s.io/v1). A MultiNetworkPolicy has the same spec.</summary>
/// <remarks>An invalid part allows nothing, whether it is a peer, a port, or a whole rule with invalid lists.</remarks>
internal sealed class NamespacedPolicyReader
{
    /// <summary>Limits a policy's <c>except</c> entries, because each can split its block into as many CIDRs as their prefix lengths differ.</summary>
    private const int MaxExceptions = 2000;
    private const int MaxRules = 2000;
    private const int MaxPeers = 2000;
    private const int MaxPorts = 2000;

    private readonly string _ns;
    private int _exceptions;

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
            else if (!block.IsMissing && ReadBlock(block) is { } read)
                blocks.Add(read);
            else if (block.IsMissing && ReadScope(pods, namespaces) is { } scope)
                selectors.Add(PeerSelector.Pods(scope));
        }
        peers = new RulePeers(selectors.ToImmutable(), blocks.ToImmutable());
        return true;
    }

    private IpBlock? ReadBlock(ObjectField field)
    {
        if (BlockReader.Read(field) is not { } block)
            return null;
        _exceptions += block.Except.Length;
        if (_exceptions <= MaxExceptions)
            return block;
        field["except"].AddError($"a policy may have at most {MaxExceptions} exceptions: split the policy; this block matches nothing");
        return null;
    }

    private PodScope? ReadScope(ObjectField pods, ObjectField namespaces)
    {
        var podLabels = SelectorReader.Read(pods);
        if (namespaces.IsMissing)
            return podLabels is null ? null : PodScope.InNamespace(_ns, podLabels);
        return SelectorReader.Read(namespaces) is { } namespaceLabels && podLabels is not null ? PodScope.InNamespaces(namespaceLabels, podLabels) : null;
    }

    private static bool TryReadPorts(ObjectField list, out RulePorts? ports)
    {
        ports = null;
        if (list.Items(MaxPorts) is not { } items)
            return false;
        if (items.IsEmpty)
            return true;
        var numbers = new List<PortRange>();
        var names = new List<PortName>();
        foreach (var item in items)
        {
            if (!item.HasOnly("protocol", "port", "endPort") || ReadProtocol(item["protocol"]) is not { } protocol)
                continue;
            var (port, end) = (item["port"], item["endPort"]);
            if (!end.IsMissing && (port.IsMissing || port.IsText))
                end.AddError("requires a numeric port as the start of the range; the port matches nothing");
            else if (port.IsMissing)
                numbers.Add(PortRange.All(protocol));
            else if (port.IsText)
                AddName(port, protocol, names);
            else if (port.Number(1, ushort.MaxValue, ", or a port's name") is { } first
                && (end.IsMissing ? first : end.Number(first, ushort.MaxValue)) is { } last)
                numbers.Add(new PortRange(protocol, (ushort)first, (ushort)last));
        }
        ports = new RulePorts(PortSets.Union(numbers), [.. names.Distinct()]);
        return true;
    }

    private static void AddName(ObjectField port, byte protocol, List<PortName> names)
    {
        if (PortSets.ReadName(port) is { } name)
            names.Add(new PortName(name, protocol));
    }

    private static byte? ReadProtocol(ObjectField field)
    {
        const string expected = "TCP, UDP or SCTP";
        if (field.IsMissing)
            return PortRange.Tcp;
        byte? protocol = field.Text(expected) switch { "TCP" => PortRange.Tcp, "UDP" => PortRange.Udp, "SCTP" => PortRange.Sctp, _ => null };
        if (protocol is null && field.IsText)
            field.AddError($"must be {expected}");
        return protocol;
    }
}
