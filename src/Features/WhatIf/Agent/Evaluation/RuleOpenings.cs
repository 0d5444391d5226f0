using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Connections that policies deny now and would allow.</summary>
/// <param name="Subject">The pod whose policies open, as it would be.</param>
/// <param name="Peer">A workload, or a description of pods, addresses or names.</param>
/// <param name="Rule">The rule that would allow them; null if no policy would apply.</param>
internal sealed record Opening(
    Pod Subject, PolicyDirection Direction, NetworkName? Network, string Peer, Pod? PeerPod, ImmutableArray<PortRange> Ports, PolicyRule? Rule);

/// <summary>Finds new reachability from the rules, without records. Peers that the same selectors match fare alike, so one of them is tried.</summary>
internal sealed class RuleOpenings(Scenario scenario, Stages stages, TeamView? team)
{
    /// <summary>More workloads are named by the rule that allows them.</summary>
    private const int MaxNamedPeers = 10;

    private readonly PodVersions _pods = new(scenario, stages, team);

    private StatePolicies Now => stages.Now.Policies;

    private StatePolicies After => stages.After.Policies;

    public IEnumerable<Opening> Find() =>
        from subject in _pods.All
        from network in subject.New.Info.Networks.Keys.Select(scenario.Live.Attachments.GetValueOrDefault).Prepend(null).Distinct()
        let old = Now.Compiled.Of(subject.Old, network)
        // A pod without policies is open already.
        where old is not null
        from direction in new[] { PolicyDirection.Ingress, PolicyDirection.Egress }
        from opening in Find(new Side(subject.New, direction, network, old, After.Compiled.Of(subject.New, network)))
        select opening;

    private static ImmutableArray<PortRange> PortsOf((PolicyRule Rule, PortRange? NamedPort) entry) =>
        entry.NamedPort is { } named ? [named] : entry.Rule.Ports ?? Probes.AllPorts;

    /// <summary>A ping stands for all ICMP types.</summary>
    private static ConnectionTuple ProbeOf(PolicyDirection direction, IpAddress peer, PortRange port)
    {
        var (source, target) = direction == PolicyDirection.Ingress ? (peer, default(IpAddress)) : (default, peer);
        var connection = new ConnectionTuple(source, target, port.Protocol, 0);
        return port is { IsIcmp: true, IsAll: true } ? connection : connection.WithPortOrType(port.Last);
    }

    /// <summary>A set's name begins with "to" or "from" if the direction decides which addresses of nodes it has.</summary>
    private static string WithoutDirection(string set) => set.Split(' ', 2) is ["to" or "from", var rest] ? rest : set;

    private static bool Covers(IEnumerable<PortRange> ranges, PortRange port) =>
        ranges.Any(range => range.Contains(port.Protocol, port.First) && range.Contains(port.Protocol, port.Last));

    /// <returns>Null for a set of addresses or nodes.</returns>
    private PeerSelector? PodSelectorOf(string set) => Now.Compiled.PodSelectors.GetValueOrDefault(set) ?? After.Compiled.PodSelectors.GetValueOrDefault(set);

    private IEnumerable<Opening> Find(Side side)
    {
        var rules = Now.Compiled.RulesOf(side.Old, side.Direction).Concat(After.Compiled.RulesOf(side.New, side.Direction)).ToArray();
        PeerSelector[] selectors = [.. rules.SelectMany(entry => entry.Rule.Peers ?? []).Distinct().Select(PodSelectorOf).OfType<PeerSelector>()];
        var hasSameRules = Now.Compiled.Fingerprint(side.Old, side.Direction) == After.Compiled.Fingerprint(side.New, side.Direction);
        var peers = selectors.Select(_pods.SelectedBy).SelectMany(selected => hasSameRules ? selected.Changed : selected.All).Distinct();
        side = side with { Bounds = [.. rules.SelectMany(entry => PortsOf(entry))] };
        Opening[] toAnyPod = hasSameRules ? [] : [.. ToAnyPod(side)];
        PortRange[] openToAll = [.. toAnyPod.SelectMany(opening => opening.Ports)];
        var toPods = peers.GroupBy(peer => _pods.SignatureOf(peer, selectors)).SelectMany(alike => ToPods(side, [.. alike], openToAll));
        return hasSameRules ? toPods : [.. toAnyPod, .. ToAddresses(side), .. ToHosts(side), .. ToNames(side), .. toPods];
    }

    private IEnumerable<Opening> ToAnyPod(Side side)
    {
        var anonymous = scenario.Factory.Anonymous;
        return OpenedPorts(side, new PodVersion(anonymous, anonymous), anonymous.Info.Addresses)
            .Select(opened => side.Opening("any pod", null, opened.Ports, opened.Rule));
    }

    private IEnumerable<Opening> ToAddresses(Side side)
    {
        Cidr[] blocks = [.. Now.Compiled.BlocksOf(side.Old, side.Direction), .. After.Compiled.BlocksOf(side.New, side.Direction)];
        return Probes.ExternalAddresses(blocks, scenario.Nodes).SelectMany(address => OpenedPorts(side, null, [address]))
            .Select(opened => side.Opening(opened.Rule?.Peers is { } sets ? DescribeBlocks(sets) : "any address", null, opened.Ports, opened.Rule));

        string DescribeBlocks(ImmutableArray<string> sets) => string.Join(", ", sets.Where(set => PodSelectorOf(set) is null).Select(WithoutDirection));
    }

    /// <summary>The nodes and API servers that a rule allows, or no longer denies. A few members stand for each set.</summary>
    private IEnumerable<Opening> ToHosts(Side side) =>
        from version in new (CompiledPolicies Compiled, PodPolicies? Pod, PolicyAction Action)[]
        {
            (Now.Compiled, side.Old, PolicyAction.Deny), (After.Compiled, side.New, PolicyAction.Accept),
        }
        from entry in version.Compiled.RulesOf(version.Pod, side.Direction)
        where entry.Rule.Action == version.Action
        from set in (entry.Rule.Peers ?? []).Where(version.Compiled.HostSets.Contains)
        let addresses = version.Compiled.State.Sets[set].Select(member => member.Block.Network).Where(address => !IsInPodNetwork(address))
        from opened in OpenedPorts(side, null, [.. addresses.Take(MaxNamedPeers)])
        select side.Opening(WithoutDirection(set), null, opened.Ports, opened.Rule);

    private bool IsInPodNetwork(IpAddress address) => scenario.Nodes.Layout.ClusterCidrs.Any(cidr => cidr.Contains(address));

    /// <summary>The new domain names, and for a team the new selectors beyond its namespace, which must not be resolved for it.</summary>
    private IEnumerable<Opening> ToNames(Side side)
    {
        var wasIsolated = side.Direction == PolicyDirection.Ingress ? side.Old.IsIngressIsolated : side.Old.IsEgressIsolated;
        var allowed = (
            from entry in Now.Compiled.RulesOf(side.Old, side.Direction)
            from name in NamesOf(entry.Rule)
            from port in PortsOf(entry)
            select (name, port)).ToLookup(entry => entry.name, entry => entry.port);
        var domains = new DomainIndex<string>(allowed.Select(ports => ports.Key), pattern => pattern);
        return from entry in wasIsolated ? After.Compiled.RulesOf(side.New, side.Direction) : []
               from name in NamesOf(entry.Rule)
               let patterns = entry.Rule.Domain is null ? [name] : domains.Find(name)
               let ports = PortsOf(entry).RemoveAll(port => Covers(patterns.SelectMany(pattern => allowed[pattern]), port))
               where !ports.IsEmpty
               select side.Opening(name, null, ports, entry.Rule);

        IEnumerable<string> NamesOf(PolicyRule rule) =>
            rule.Action != PolicyAction.Accept ? [] : rule.Domain is { } domain ? [domain] : (rule.Peers ?? []).Where(IsForeign);

        bool IsForeign(string set) =>
            team is not null && PodSelectorOf(set)?.Scope is { } scope && scope.Namespace != team.Namespace && !scope.Equals(PodScope.All);
    }

    private IEnumerable<Opening> ToPods(Side side, PodVersion[] alike, PortRange[] openToAll)
    {
        var first = alike[0];
        // An egress rule's named ports are those of its peers.
        if (side.Direction == PolicyDirection.Egress)
            side = side with { Bounds = [.. side.Bounds, .. first.New.Info.Ports.Select(named => named.Port)] };
        foreach (var (opened, rule) in OpenedPorts(side, first, AddressesOf(first.New, side.Network)))
        {
            var ports = opened.RemoveAll(port => Covers(openToAll, port));
            // A new workload gains nothing special from a rule that allows all pods.
            if (ports.IsEmpty || first.Old is null && (rule?.Peers ?? []).All(set => set == $"{PodScope.All}"))
                continue;
            var openings = alike.Length > MaxNamedPeers && rule?.Peers is { } sets
                ? [side.Opening(string.Join(", ", sets), null, ports, rule)]
                : alike.Select(peer => side.Opening(peer.New.Workload, peer.New, AllowedByPeer(side, peer.New, ports), rule));
            foreach (var opening in openings.Where(opening => !opening.Ports.IsEmpty))
                yield return opening;
        }
    }

    private ImmutableArray<IpAddress> AddressesOf(Pod pod, NetworkName? network) => network is null
        ? pod.Info.Addresses.IsEmpty ? scenario.Nodes.ExampleAddresses(pod.Node) : pod.Info.Addresses
        : [.. pod.Info.Networks.Where(attachment => scenario.Live.Attachments.GetValueOrDefault(attachment.Key) == network).SelectMany(a => a.Value)];

    /// <summary>The ports that the subject's policies would newly allow for a peer, by the rule that allows them.</summary>
    /// <param name="peer">Null for an address outside the pod network.</param>
    private (ImmutableArray<PortRange> Ports, PolicyRule? Rule)[] OpenedPorts(Side side, PodVersion? peer, ImmutableArray<IpAddress> addresses)
    {
        (Now.Evaluator.NamesOf, After.Evaluator.NamesOf) = (null, null);
        var opened =
            from port in Probes.SplitPorts(side.Bounds)
            from address in addresses
            let connection = ProbeOf(side.Direction, address, port)
            let verdict = After.Decide(side.New, side.Direction, new End(address, peer?.New), connection)
            where verdict.IsAllowed && (peer is { Old: null } || !Now.Decide(side.Old, side.Direction, new End(address, peer?.Old), connection).IsAllowed)
            group port by verdict.Rule;
        return [.. opened.Select(ports => (Probes.JoinPorts(ports), (PolicyRule?)ports.Key))];
    }

    /// <summary>Those of the ports that the peer's own policies would allow too.</summary>
    private ImmutableArray<PortRange> AllowedByPeer(Side side, Pod peer, ImmutableArray<PortRange> ports)
    {
        var direction = side.Direction == PolicyDirection.Ingress ? PolicyDirection.Egress : PolicyDirection.Ingress;
        var policies = After.Compiled.Of(peer, side.Network);
        PortRange[] bounds = [.. ports, .. After.Compiled.RulesOf(policies, direction).SelectMany(entry => PortsOf(entry)),
            .. side.Subject.Info.Ports.Select(own => own.Port)];
        return Probes.JoinPorts(Probes.SplitPorts(bounds).Where(port => Covers(ports, port) && AddressesOf(side.Subject, side.Network)
            .Any(address => After.Decide(policies, direction, new End(address, side.Subject), ProbeOf(direction, address, port)).IsAllowed)));
    }

    /// <summary>A pod's policies for one direction and network, as they are and as they would be.</summary>
    private sealed record Side(Pod Subject, PolicyDirection Direction, NetworkName? Network, PodPolicies Old, PodPolicies? New)
    {
        /// <summary>The ports that the rules name.</summary>
        public ImmutableArray<PortRange> Bounds { get; init; } = [];

        public Opening Opening(string peer, Pod? pod, ImmutableArray<PortRange> ports, PolicyRule? rule) =>
            new(Subject, Direction, Network, peer, pod, ports, rule);
    }
}
