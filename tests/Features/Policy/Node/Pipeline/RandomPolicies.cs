using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Random pods, rules and sets on few addresses and ports, so that they often meet. The same ones for the same seed.</summary>
internal sealed class RandomPolicies(int seed)
{
    private static readonly NetworkName Blue = new("blue");

    private static readonly string[] Pods = ["a", "b", "c"];

    private static readonly string[] Sets = ["s0", "s1", "s2", "outside s3"];

    /// <summary>Like the peer outside, exceptions are only in the sets of the tier NetworkPolicy.</summary>
    private static readonly string[] SetsWithExceptions = ["s2", "outside s3"];

    private static readonly string[] Exceptions =
        ["10.244.2.5/32", "10.244.2.4/30", "10.244.0.0/16", "10.244.1.12/32", "198.51.100.0/25", "fd00:10:244:2::5/128", "fd00::/8"];

    private static readonly string[] IcmpTypes = ["icmp", "icmp/8", "icmp/13", "icmp/0", "icmpv6", "icmpv6/128", "icmpv6/139"];

    private static readonly string[] Nodes = ["198.51.100.9/32", "172.30.0.1/32", "2001:db8::1/128"];

    private static readonly string[] Blocks =
    [
        "10.244.1.11/32", "10.244.1.12/32", "10.244.2.5/32", "10.244.2.6/32", "10.244.2.0/24", "0.0.0.0/0", "198.51.100.0/24", "10.244.1.0/28",
        "fd00:10:244:1::b/128", "fd00:10:244:2::5/128", "fd00:10:244:2::/64", "::/0",
    ];

    private static readonly string[] Ports = ["tcp", "tcp/80", "tcp/8000-8010", "udp/53", "tcp/1-65535", "sctp/80", "udp", "tcp/65535", "tcp/7999-9000"];

    private readonly Random _random = new(seed);

    // For what only TrafficPolicies have. With a generator of its own, it leaves a seed's pods and rules as they are.
    private readonly Random _forms = new(seed + 1000);

    /// <summary>The node of docs/ovs-pipeline.md in two networks.</summary>
    internal static NodeState Start { get; } = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network, Cidr.Parse("10.96.0.0/12")) with
    {
        NodeAddresses = [IpAddress.Parse("169.254.20.10"), IpAddress.Parse("2001:db8::99")],
    }) with
    {
        Networks = NodeState.Initial.Networks.SetItem(Blue, new NetworkEvent.NetworkJoined(Blue, new Vni(4096), 2,
            [new NetworkSubnet(Cidr.Parse("10.244.0.0/16"), IpAddress.Parse("10.244.0.1"), [], 24)], [Cidr.Parse("10.244.1.0/24")])),
    };

    /// <summary>A state after one more change of pods, ports, rules or sets.</summary>
    internal NodeState Change(NodeState state)
    {
        var network = One(4) ? Blue : (NetworkName?)null;
        var pod = _random.Next(Pods.Length);
        switch (_random.Next(10))
        {
            case 0:
                return state.WithoutPod(Pods[pod], network);
            case < 4:
                return state.WithPod(Pods[pod], 11 + pod, [V4(11 + pod), IpAddress.Parse("fd00:10:244:1::b").Plus((UInt128)pod)], network);
            default:
                return state.With(Policies(state.Policies, Pods[pod], network));
        }
    }

    /// <summary>A connection between addresses that rules name, mostly.</summary>
    internal ConnectionTuple Connection()
    {
        var v6 = One(4);
        IpAddress[] addresses = v6
            ? [.. new[] { "fd00:10:244:1::b", "fd00:10:244:1::c", "fd00:10:244:2::5", "fd00:10:244:1::2", "2001:db8::1", "2001:db8::99" }.Select(a => IpAddress.Parse(a))]
            : [V4(1), V4(2), V4(11), V4(12), V4(13), .. new[] { "10.244.2.5", "10.244.2.6", "10.244.2.7", "198.51.100.9", "10.96.0.1", "172.30.0.1", "169.254.20.10" }
                .Select(a => IpAddress.Parse(a))];
        var protocol = Of<byte>(6, 6, 6, 17, 132, (byte)(v6 ? 58 : 1));
        // Mostly with a pod of this node, at either end.
        var pod = v6 ? addresses[_random.Next(2)] : V4(11 + _random.Next(3));
        var (from, to) = One(2) ? (pod, Of(addresses)) : (Of(addresses), pod);
        // Only the default network has outside peers, and nodes to tell from them.
        var hasNode = Nodes.Any(node => Cidr.Parse(node).Contains(from) || Cidr.Parse(node).Contains(to));
        return new ConnectionTuple(One(4) && !hasNode ? Blue : null, from, to, protocol,
            protocol is 1 or 58 ? (ushort)0 : Of<ushort>(53, 80, 7999, 8000, 8010, 8011, 9000, 9001, 65535));
    }

    private PoliciesChanged Policies(PolicyState policies, string pod, NetworkName? network)
    {
        var sets = Sets.Where(_ => One(3)).Select(set => Changed(set, policies.Sets.GetValueOrDefault(set, []))).ToImmutableArray();
        // Every set exists from the first change on, as rules may name it.
        sets = [.. sets, .. Sets.Where(s => !policies.Sets.ContainsKey(s) && sets.All(c => c.Set != s)).Select(s => new PeerSetChanged(s, [], []))];
        ImmutableArray<PolicyPeer> nodes = [.. Nodes.Where(_ => _forms.Next(2) == 0).Select(node => PolicyPeer.Parse(node))];
        sets = sets.Add(PeerSetChanged.Between("from nodes", policies.Sets.GetValueOrDefault("from nodes", []), [.. nodes]));
        ImmutableArray<PolicyRule> rules = [.. Enumerable.Range(0, _random.Next(3)).Select(_ => Rule()).DistinctBy(r => r.Id)];
        var known = policies.Rules.Keys.Union(rules.Select(r => r.Id)).ToArray();
        ImmutableArray<AppliedRule> applied = [.. known.Where(_ => One(2)).Select(id => new AppliedRule(id, One(5) ? Port() : null))];
        ImmutableArray<PodPolicies> pods = [new PodPolicies("default", pod, network, One(12), One(2), One(2), applied)];
        // A rule goes with all who have it.
        var gone = policies.Rules.Keys.Where(id => One(8) && rules.All(r => r.Id != id)).ToImmutableArray();
        pods = [.. policies.Pods.Values.Where(p => p.Key != pods[0].Key).Concat(pods)
            .Select(p => p with { Rules = [.. p.Rules.Where(r => !gone.Contains(r.Rule))] })];
        var freed = pods.Where(_ => One(20)).Select(p => p.Key).ToImmutableArray();
        return new PoliciesChanged("random", rules, gone, sets, [], [.. pods.Where(p => !freed.Contains(p.Key))], freed);
    }

    private PeerSetChanged Changed(string set, ImmutableSortedSet<PolicyPeer> members)
    {
        ImmutableArray<PolicyPeer> removed = [.. members.Where(_ => One(3))];
        var exceptions = Exceptions.Where(_ => SetsWithExceptions.Contains(set) && _forms.Next(6) == 0).Select(block => PolicyPeer.Parse($"except {block}"));
        return new PeerSetChanged(set, [.. Enumerable.Range(0, _random.Next(3)).Select(_ =>
            new PolicyPeer(Cidr.Parse(Of(Blocks)), One(5) ? Port() : null)).Concat(exceptions).Except(removed)], removed);
    }

    private PolicyRule Rule()
    {
        // The second half is of another priority.
        var id = (uint)(_random.Next(1, 8) + (One(2) ? 0 : 256));
        var tier = Of(PolicyTier.Admin, PolicyTier.NetworkPolicy, PolicyTier.NetworkPolicy, PolicyTier.Baseline);
        var isNetworkPolicy = tier == PolicyTier.NetworkPolicy;
        var action = _forms.Next(3) == 0 ? PolicyAction.Deny : PolicyAction.Accept;
        var ns = isNetworkPolicy && _forms.Next(3) > 0 ? "default" : null;
        return new PolicyRule(id, new PolicyRef(isNetworkPolicy ? "NetworkPolicy" : "ClusterNetworkPolicy", ns, $"p{_random.Next(99)}"), "rules[0]",
            Of(PolicyDirection.Ingress, PolicyDirection.Egress), tier, isNetworkPolicy ? 0 : (int)id * (seed % 2 == 0 ? 1 : 1_000_000),
            isNetworkPolicy ? action : Of(PolicyAction.Accept, PolicyAction.Deny, PolicyAction.Pass), null,
            One(3) ? null : [.. Sets.Where(set => One(3) && (isNetworkPolicy || !SetsWithExceptions.Contains(set)))],
            One(2) ? null : [.. Enumerable.Range(0, _random.Next(3)).Select(_ => OrIcmp(Port()))]);
    }

    private PortRange OrIcmp(PortRange port) => _forms.Next(3) == 0 ? PortRange.Parse(IcmpTypes[_forms.Next(IcmpTypes.Length)]) : port;

    private static IpAddress V4(int host) => IpAddress.Parse("10.244.1.0").Plus((UInt128)host);

    private PortRange Port() => PortRange.Parse(Of(Ports));

    private bool One(int inHow) => _random.Next(inHow) == 0;

    private T Of<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
