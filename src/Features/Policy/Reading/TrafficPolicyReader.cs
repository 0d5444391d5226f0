using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the spec of a TrafficPolicy or ClusterTrafficPolicy (fabric.cni.dev/v1alpha1).</summary>
/// <remarks>Errors fail closed. In an Allow rule, an invalid peer or port matches nothing. In a Deny rule, it stands for all peers or all ports.</remarks>
internal sealed class TrafficPolicyReader
{
    private const int MaxItems = 2000;

    private static readonly string[] s_podFields = ["podSelector", "namespaceSelector", "serviceAccounts"];
    private static readonly string[] s_otherPeerFields = ["ipBlock", "nodeSelector", "apiServer", "outside", "domain"];
    private static readonly IpBlock[] s_allAddresses = [new(Cidr.Parse("0.0.0.0/0"), []), new(Cidr.Parse("::/0"), [])];

    private readonly PolicyRef _policy;
    private readonly ProblemList _problems;
    private readonly BlockReader _blocks = new();
    private readonly DomainReader _domains;

    private TrafficPolicyReader(PolicyRef policy, ProblemList problems) => (_policy, _problems, _domains) = (policy, problems, new DomainReader(problems));

    public static PolicyDefinition Read(PolicyRef policy, JsonElement? spec, ProblemList problems) =>
        new TrafficPolicyReader(policy, problems).Read(new ObjectField("spec", spec ?? default, problems));

    private PolicyDefinition Read(ObjectField spec)
    {
        string[] subjectFields = _policy.Namespace is null ? s_podFields : ["podSelector", "serviceAccounts"];
        spec.ReportUnknownFields([.. subjectFields, "isolate", "ingress", "egress"]);
        var (isolatesIngress, isolatesEgress) = ReadIsolation(spec);
        return new PolicyDefinition
        {
            Ref = _policy,
            Subject = spec.IsObject ? ReadSubject(spec) : null,
            IsolatesIngress = isolatesIngress,
            IsolatesEgress = isolatesEgress,
            Rules = [.. ReadRules(spec["ingress"], PolicyDirection.Ingress), .. ReadRules(spec["egress"], PolicyDirection.Egress)],
        };
    }

    private PodScope? ReadSubject(ObjectField spec)
    {
        if (spec["podSelector"].IsMissing)
        {
            spec["podSelector"].AddError("it must select the policy's pods; write {} for all");
            return null;
        }
        // A namespaceSelector must never extend a TrafficPolicy to other namespaces.
        var scope = SelectorReader.ReadScope(spec, _policy.Namespace);
        return scope is not null && _policy.Namespace is { } ns ? PodScope.InNamespace(ns, scope.Pods) : scope;
    }

    private static (bool Ingress, bool Egress) ReadIsolation(ObjectField spec)
    {
        var list = spec["isolate"];
        if (list.IsMissing)
            return (HasRules(spec["ingress"]), HasRules(spec["egress"]));
        if (list.Items(int.MaxValue) is not { } items)
            return (true, true);
        var invalid = items.Where(item => !item.Is("Ingress") && !item.Is("Egress")).ToList();
        invalid.ForEach(item => item.AddError("must be Ingress or Egress; the policy isolates both"));
        return invalid.Count > 0 ? (true, true) : (items.Any(item => item.Is("Ingress")), items.Any(item => item.Is("Egress")));

        static bool HasRules(ObjectField rules) => rules.HasItems || rules.IsObject || rules.IsText;
    }

    private IEnumerable<RuleDefinition> ReadRules(ObjectField list, PolicyDirection direction)
    {
        var peersName = direction == PolicyDirection.Ingress ? "from" : "to";
        foreach (var (index, rule) in (list.Items(MaxItems) ?? []).Index())
        {
            var isAllow = rule["action"].IsMissing || rule["action"].Is("Allow");
            if (!isAllow && !rule["action"].Is("Deny"))
                rule["action"].AddError("must be Allow or Deny; the rule denies");
            var action = isAllow ? PolicyAction.Accept : PolicyAction.Deny;
            var everything = new RuleDefinition($"{EnumNames.Of(direction)}[{index}]", direction, index, action, null, null);
            if (rule.HasOnly("action", peersName, "ports"))
            {
                yield return everything with
                {
                    Peers = ReadList(rule[peersName], action, "peers", items => ReadPeers(items, direction, action)),
                    Ports = ReadList(rule["ports"], action, "ports", items => PortReader.Read(items, allowsIcmp: true)),
                };
            }
            else if (!isAllow)
            {
                rule.AddError("a Deny rule with an unknown field denies everything");
                yield return everything;
            }
        }
    }

    /// <returns>Null if the rule applies to all peers, or all ports.</returns>
    private T? ReadList<T>(ObjectField list, PolicyAction action, string noun, Func<ImmutableArray<ObjectField>, T> read)
        where T : class
    {
        if (list.IsMissing)
            return null;
        var problemsBefore = _problems.Count;
        var items = list.Items(MaxItems);
        if (items is [])
            list.AddError($"must not be empty; leave it out for all {noun}");
        var valid = read(items ?? []);
        if (action == PolicyAction.Accept || _problems.Count == problemsBefore)
            return valid;
        list.AddError($"until its errors are fixed, this Deny rule applies to all {noun}");
        return null;
    }

    private RulePeers ReadPeers(ImmutableArray<ObjectField> items, PolicyDirection direction, PolicyAction action)
    {
        var peers = items.Select(item => ReadPeer(item, direction, action)).OfType<RulePeers>().ToList();
        return new RulePeers([.. peers.SelectMany(peer => peer.Selectors)], [.. peers.SelectMany(peer => peer.Blocks)])
        {
            Outside = [.. peers.SelectMany(peer => peer.Outside)],
            Domains = [.. peers.SelectMany(peer => peer.Domains).Distinct()],
        };
    }

    private RulePeers? ReadPeer(ObjectField item, PolicyDirection direction, PolicyAction action)
    {
        if (!item.HasOnly([.. s_podFields, .. s_otherPeerFields]))
            return null;
        var selectsPods = s_podFields.Any(name => !item[name].IsMissing);
        switch (s_otherPeerFields.Where(name => !item[name].IsMissing).ToArray())
        {
            case [] when selectsPods:
                return SelectorReader.ReadScope(item, _policy.Namespace) is { } scope ? new RulePeers([PeerSelector.Pods(scope)], []) : null;
            case [var name] when !selectsPods:
                return ReadOtherPeer(name, item[name], direction, action);
            default:
                item.AddError($"must either select pods, or have exactly one of {string.Join(", ", s_otherPeerFields)}: use several peers");
                return null;
        }
    }

    private RulePeers? ReadOtherPeer(string name, ObjectField field, PolicyDirection direction, PolicyAction action)
    {
        switch (name)
        {
            case "ipBlock":
                return _blocks.Read(field) is { } block ? new RulePeers([], [block]) : null;
            case "nodeSelector":
                return SelectorReader.Read(field) is { } labels ? Hosts(PeerSelector.Nodes(labels)) : null;
            case "apiServer" when field.IsEmptyObject:
                return Hosts(PeerSelector.ApiServer);
            case "apiServer":
                field.AddError("must be {}");
                return null;
            case "outside" when field.IsEmptyObject:
                return new RulePeers([], []) { Outside = [.. s_allAddresses] };
            case "outside":
                return _blocks.Read(field) is { } outside ? new RulePeers([], []) { Outside = [outside] } : null;
            case "domain" when (direction, action) is (PolicyDirection.Egress, PolicyAction.Accept):
                return _domains.ReadName(field) is { } domain ? new RulePeers([], []) { Domains = [domain] } : null;
            default:
                field.AddError("only an egress rule with the action Allow may have a domain name");
                return null;
        }

        RulePeers Hosts(PeerSelector hosts) => new([direction == PolicyDirection.Ingress ? hosts.AsSource() : hosts], []);
    }
}
