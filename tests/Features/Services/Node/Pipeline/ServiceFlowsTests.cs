using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.Services;
using Fabric.Services.Agent;
using Fabric.TestSetup;
using OfPort = Fabric.Ovs.OpenFlow.OfPort;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>The pods a (port 11) and b (12) of node 1, a peer with 10.244.2.0/24, and Services.</summary>
[Trait("Feature", "services")]
public sealed class ServiceFlowsTests
{
    private static readonly (string Name, int Port, IpAddress[] Addresses)[] s_pods =
    [
        ("a", 11, [IpAddress.Parse("10.244.1.11"), IpAddress.Parse("fd00:10:244:1::b")]),
        ("b", 12, [IpAddress.Parse("10.244.1.12"), IpAddress.Parse("fd00:10:244:1::c")]),
    ];

    // Endpoints here, at the peer, on the host's network, and outside.
    private static readonly string[][] s_endpoints =
    [
        ["10.244.1.11", "10.244.1.12", "10.244.2.5", "10.244.2.6", "172.30.0.1", "172.30.0.9", "203.0.113.5"],
        ["fd00:10:244:1::b", "fd00:10:244:1::c", "fd00:10:244:2::5", "fd00:10:244:2::6", "fd00:30::1", "fd00:30::9", "2001:db8::5"],
    ];

    [Fact]
    public void Policies_judge_the_endpoint_that_was_chosen()
    {
        var frontend = Frontend(1, "10.96.0.1") with { Endpoints = [.. s_endpoints[0].Select(e => new ServiceEndpoint(IpAddress.Parse(e), 8080)).Order()] };
        var state = StateWith(frontend).With(new PoliciesChanged("NetworkPolicy default/a was created",
            [PolicyStates.Rule(1, PolicyDirection.Egress, ["known"], new PortRange(PortRange.Tcp, 8080))], [],
            [new PeerSetChanged("known", [PolicyPeer.Parse("10.244.2.5/32"), PolicyPeer.Parse("172.30.0.9/32")], [])], [],
            [new PodPolicies("default", "a", null, false, false, true, [new AppliedRule(1)])], []));
        var flows = FlowTables.Of(AgentTestOptions.NewFlowPlan().Compute(state).Values.SelectMany(f => f).Select(f => f.Flow));
        var packet = Packet.Parse("in_port=11,tcp,dl_src=0a:58:00:00:00:0b,dl_dst=0a:fa:b0:00:00:01,nw_src=10.244.1.11,nw_dst=10.96.0.1,tp_dst=80");

        // A pod always reaches itself. Its own node needs a rule like any other server.
        Assert.Equal(
            [
                "back, not from itself: 10.244.1.11:8080", "dropped", "to the host: 172.30.0.9:8080",
                "to the peer: 10.244.2.5:8080",
            ],
            Ends(flows, ServiceGroups.For(frontend).ToImmutableDictionary(g => g.Id), packet, s_pods[0].Addresses[0]));
    }

    [Fact]
    public void Pods_find_node_ports_at_the_addresses_that_are_named()
    {
        var plan = AgentTestOptions.NewFlowPlan(("nodeport-addresses", "172.30.0.0/24"));
        Assert.Equal(["nw_dst=172.30.0.1", "nw_dst=172.30.0.2"], plan.Compute(StateWith(ServiceScope.All, Frontend(1, "10.96.0.1"))).Values.SelectMany(f => f)
            .Where(f => f.Text.Text.EndsWith("goto_table:45", StringComparison.Ordinal)).Select(f => f.Flow.Match.ToString().Split(',')[^1]));
    }

    [Fact]
    public void A_ClusterIP_refuses_its_other_ports_until_its_last_frontend_is_gone()
    {
        var plan = AgentTestOptions.NewFlowPlan();
        var state = StateWith(ServiceScope.All, Frontend(1, "10.96.0.1"), Frontend(2, "10.96.0.1") with { Port = 443 });
        var packet = Packet.Parse(
            "in_port=11,tcp,dl_src=0a:58:00:00:00:0b,dl_dst=0a:fa:b0:00:00:01,nw_src=10.244.1.11,nw_dst=10.96.0.1,tp_dst=81,tcp_flags=syn");

        foreach (var (removed, end) in new[] { (3u, "refused"), (1u, "refused"), (2u, "to the host") })
        {
            state = state.With(state.Services.With([], [removed]));
            var trace = PacketTrace.Run(FlowTables.Of(plan.Compute(state).Values.SelectMany(f => f).Select(f => f.Flow)), packet, new TraceOptions());
            var sent = Assert.Single(Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs);
            Assert.Equal($"{end}: 10.96.0.1:81", Describe(sent.Port, sent.Packet, s_pods[0].Addresses[0]));
        }
    }

    [Theory]
    [InlineData("10.244.0.0/16", false)]
    [InlineData("172.30.0.0/24", true)]
    public void A_source_range_admits_the_node_only_by_its_own_address(string range, bool admits)
    {
        var frontend = Frontend(1, "10.96.0.1") with
        {
            Addresses = [ServiceAddress.Parse("10.96.0.1"), ServiceAddress.Parse("loadbalancer 192.0.2.1")], SourceRanges = [Cidr.Parse(range)],
        };
        var own = LocalNodeAddresses.Of(PolicyStates.BridgeOf(PipelineExample.Network)).ToHashSet();

        Assert.Equal(admits, HostServiceFlows.For(PipelineExample.Network, frontend, own, 5)
            .Any(flow => flow.Priority == 210 && flow.Match.ToString().Contains("reg0=0x12/0x1f", StringComparison.Ordinal)));
    }

    [Fact]
    public void Changed_endpoints_change_no_flow()
    {
        var frontend = Frontend(1, "10.96.0.1") with { Endpoints = [new(IpAddress.Parse(s_endpoints[0][0]), 8080)] };
        var plan = AgentTestOptions.NewFlowPlan();
        var state = StateWith(frontend);
        var before = plan.Compute(state);
        var change = new EndpointsChanged(1, [new(IpAddress.Parse(s_endpoints[0][2]), 8080)], []);
        var after = plan.Compute(state.With(state.Services.Apply(2, new ServicesChanged("test", [], [], [change]))));
        Assert.True(new ProgrammedFlows().Diff(before).Added.Length > 0);
        Assert.All(before, owned => Assert.True(after[owned.Key] == owned.Value, $"{owned.Key} is made anew"));
    }

    [Fact]
    public void After_peers_and_host_ports_have_changed_the_plan_is_that_of_a_new_agent()
    {
        var local = Frontend(1, "10.96.0.1") with { NodePort = 30080, ExternalPolicy = TrafficPolicy.Local, Endpoints = [ServiceEndpoint.Parse("10.244.7.5:80")] };
        var hostPort = new PodHostPort(new HostPort(53, 5353, "udp", null), IpAddress.Parse("10.244.7.5"));
        var (plan, start) = (AgentTestOptions.NewFlowPlan(), StateWith(ServiceScope.All, local));
        var (legacy, sharing) = (Tunnel("node-7", 7), Tunnel("node-8", 8));
        NodeState[] states =
        [
            start, With(legacy), With(legacy with { HostPorts = [hostPort] }, sharing), With(sharing),
            With(sharing).With(start.Services.WithHostPorts([hostPort]).With([], [1])), start,
        ];

        foreach (var state in states)
        {
            var flows = plan.Compute(state).Values.SelectMany(f => f).ToList();
            Assert.Equal(AgentTestOptions.NewFlowPlan().Compute(state).Values.SelectMany(f => f).Select(f => f.Text.Text), flows.Select(f => f.Text.Text));
            Assert.Distinct(flows.Select(f => f.Flow.Key));
        }
        var flush = Assert.Single(ServiceConnections.StaleHostPorts(states[2], states[3]));
        Assert.Equal((53, "10.244.7.5"), (flush.Original.DestinationPort, $"{flush.Reply.Source}"));
        Assert.Single(ServiceConnections.StaleHostPorts(states[4], start));

        NodeState With(params TunnelEvent.TunnelOpened[] tunnels) => start with { Tunnels = start.Tunnels.SetItems(tunnels.ToDictionary(t => t.Peer)) };

        // Both report the address of the NAT that they are behind.
        static TunnelEvent.TunnelOpened Tunnel(string name, int number) => new(new NodeName(name), name, [IpAddress.Parse($"172.30.0.{number}")],
            [Cidr.Parse($"10.244.{number}.0/24")], Addresses: [IpAddress.Parse("192.0.2.1")]);
    }

    [Fact]
    public void Without_Services_there_is_no_further_flow()
    {
        var state = StateWith(Frontend(1, "10.96.0.1"));
        var plan = AgentTestOptions.NewFlowPlan();
        Assert.Contains(plan.Compute(state).Keys, owner => owner.Kind == FrontendPlan.Kind);

        state = state.With(state.Services.Apply(2, new ServicesChanged("test", [], [], []) { Scope = ServiceScope.Off }));

        Assert.Equal(Texts(AgentTestOptions.NewFlowPlan().Compute(state.With(ServiceState.Empty))), Texts(plan.Compute(state)));

        static IEnumerable<string> Texts(ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>> plan) =>
            plan.Values.SelectMany(f => f).Select(f => f.Text.Text);
    }

    /// <summary>Each way that a packet may go by the groups, against what the Services themselves say.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Pods_reach_what_random_Services_say(int seed)
    {
        var random = new Random(seed);
        var frontends = Enumerable.Range(1, 30).Select(id => Random(random, (uint)id)).ToArray();
        var own = frontends[3].Addresses[0].Address;
        var state = StateWith(frontends) is var all && all.Bridge.Configured is { } bridge
            ? all with { Bridge = all.Bridge with { Configured = bridge with { NodeAddresses = [own] } } }
            : throw new InvalidOperationException();
        var flows = FlowTables.Of(AgentTestOptions.NewFlowPlan().Compute(state).Values.SelectMany(f => f).Select(f => f.Flow));
        var groups = frontends.SelectMany(ServiceGroups.For).ToImmutableDictionary(g => g.Id);

        foreach (var pod in s_pods)
        {
            foreach (var (frontend, address) in frontends.SelectMany(f => f.Addresses.Select(a => (f, a))))
            {
                foreach (var port in new[] { frontend.Port, (ushort)(frontend.Port + 1) })
                {
                    var client = pod.Addresses[frontend.IsV6 ? 1 : 0];
                    var expected = port != frontend.Port || address.Address == own
                        ? [$"to the host: {address.Address}:{port}"]
                        : Expected(frontend, address, client).Order(StringComparer.Ordinal).ToArray();
                    var packet = Packet.From((frontend.IsV6 ? Match.Any.Ipv6().Ipv6Src(client.ToIPAddress()).Ipv6Dst(address.Address.ToIPAddress())
                            : Match.Any.Ip().NwSrc(client.ToIPAddress()).NwDst(address.Address.ToIPAddress()))
                                .NwProto(frontend.Protocol).TpSrc(33_333).TpDst(port)
                        .InPort((uint)pod.Port).EthSrc(new EthAddr(0x0a_58_00_00_00_00 + (ulong)pod.Port)).EthDst(new EthAddr(VirtualMac.Value.Bits)));
                    Assert.Equal(expected, Ends(flows, groups, packet, client));
                }
            }
        }
    }

    /// <summary>The node itself and clients outside, by ClusterIPs and by the portals to which the host leads all other addresses.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void The_host_and_clients_outside_reach_what_random_Services_say(int seed)
    {
        var random = new Random(seed);
        var frontends = Enumerable.Range(1, 30).Select(id => Random(random, (uint)id) with
        {
            NodePort = (ushort)(30_000 + id), ExternalPolicy = (TrafficPolicy)random.Next(2),
        }).ToArray();
        var flows = FlowTables.Of(AgentTestOptions.NewFlowPlan().Compute(StateWith(ServiceScope.All, frontends)).Values.SelectMany(f => f).Select(f => f.Flow));
        var groups = frontends.SelectMany(f => FrontendGroups.For(f, ServiceScope.All)).ToImmutableDictionary(g => g.Id);

        foreach (var frontend in frontends)
        {
            var node = PipelineExample.Network.Gateway!.PodCidrs.Single(c => c.IsV6 == frontend.IsV6).At(2);
            var outside = IpAddress.Parse(frontend.IsV6 ? "2001:db8::77" : "203.0.113.77");
            foreach (var (client, policy) in new[] { (node, TrafficPolicy.Cluster), (outside, frontend.ExternalPolicy) })
            {
                var (open, restricted) = (frontend.Portal(), frontend.Portal(isRestricted: true));
                Assert.Equal(HostSees(frontend, frontend.InternalPolicy), Ask(client, frontend.Addresses[0].Address, frontend.Port));
                Assert.Equal(HostSees(frontend, policy), Ask(client, open.Address, open.Port));
                if (frontend.SourceRanges is not null)
                    Assert.Equal(["dropped"], Ask(client, restricted.Address, restricted.Port));
            }

            string[] Ask(IpAddress client, IpAddress address, ushort port) => Ends(flows, groups, Packet.From(
                    (frontend.IsV6 ? Match.Any.Ipv6().Ipv6Src(client.ToIPAddress()).Ipv6Dst(address.ToIPAddress())
                        : Match.Any.Ip().NwSrc(client.ToIPAddress()).NwDst(address.ToIPAddress())).NwProto(frontend.Protocol).TpSrc(33_333).TpDst(port)
                    .InPort(2).EthSrc(new EthAddr(0x0a_fa_b0_00_01_01)).EthDst(new EthAddr(VirtualMac.Value.Bits))), client)
                .Select(end => end.StartsWith("refused", StringComparison.Ordinal) ? "refused" : end).ToArray();
        }
    }

    private static string[] HostSees(ServiceFrontend frontend, TrafficPolicy policy)
    {
        var serving = frontend.EndpointsFor(policy).ToArray();
        return serving.Length == 0 ? [policy == TrafficPolicy.Local && !frontend.Endpoints.IsEmpty ? "dropped" : "refused"] :
        [
            .. serving.Select(e => s_pods.FirstOrDefault(p => p.Addresses.Contains(e.Address)) is { Name: { } name } ? $"to pod {name}: {e.Address}:{e.Port}"
                : PipelineExample.Peer.PodCidrs.Any(c => c.Contains(e.Address)) ? $"to the peer: {e.Address}:{e.Port}"
                : $"to the host: {e.Address}:{e.Port}").Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>What the API's documents promise, in words.</summary>
    private static IEnumerable<string> Expected(ServiceFrontend frontend, ServiceAddress address, IpAddress client)
    {
        if (address.Kind == ServiceAddressKind.LoadBalancer && frontend.SourceRanges is { } ranges && !ranges.Any(r => r.Contains(client)))
            return ["dropped"];
        var isLocal = address.Kind == ServiceAddressKind.Cluster && frontend.InternalPolicy == TrafficPolicy.Local;
        var serving = frontend.Endpoints.Where(e => isLocal ? e.IsLocal : e.IsForCluster).ToArray();
        if (serving.Length == 0)
            return [isLocal && !frontend.Endpoints.IsEmpty ? "dropped" : $"refused: {address.Address}:{frontend.Port}"];
        return serving.Select(e => e.Address == client ? $"back, not from itself: {e.Address}:{e.Port}"
            : s_pods.FirstOrDefault(p => p.Addresses.Contains(e.Address)) is { Name: { } name } ? $"to pod {name}: {e.Address}:{e.Port}"
            : PipelineExample.Peer.PodCidrs.Any(c => c.Contains(e.Address)) ? $"to the peer: {e.Address}:{e.Port}"
            : $"to the host: {e.Address}:{e.Port}");
    }

    /// <summary>Where the packet goes, for each bucket of the groups that it may meet.</summary>
    private static string[] Ends(FlowTables flows, ImmutableDictionary<uint, GroupDescription> groups, Packet packet, IpAddress client) =>
    [
        .. Enumerable.Range(0, groups.Values.Max(g => g.Buckets.Length)).Select(choice => PacketTrace.Run(flows, packet, new TraceOptions
        {
            Groups = groups.ToImmutableDictionary(g => g.Key, g => g.Value with { Buckets = [g.Value.Buckets[choice % g.Value.Buckets.Length]] }),
        })).Select(trace => trace.Verdict switch
        {
            TraceVerdict.Dropped => "dropped",
            TraceVerdict.Sent { Outputs: [var sent] } => Describe(sent.Port, sent.Packet, client),
            _ => trace.ToString(),
        }).Distinct().Order(StringComparer.Ordinal),
    ];

    private static string Describe(OfPort port, Packet packet, IpAddress client)
    {
        var isV6 = packet[OxmField.EthType] == 0x86dd;
        var (source, target) = (packet[isV6 ? OxmField.Ipv6Src : OxmField.IpSrc], packet[isV6 ? OxmField.Ipv6Dst : OxmField.IpDst]);
        var to = (uint)packet[OxmField.NwProto] switch
        {
            PortRange.Tcp => packet[OxmField.TcpDst],
            PortRange.Udp => packet[OxmField.UdpDst],
            _ => packet[OxmField.SctpDst],
        };
        var end = port.Value switch
        {
            1 => "to the peer",
            2 when packet[OxmField.EthSrc] == VirtualMac.RejectMarker.Bits => "refused",
            2 => "to the host",
            _ when source != client.Bits => "back, not from itself",
            var number => $"to pod {s_pods.Single(p => p.Port == number).Name}",
        };
        return string.Create(CultureInfo.InvariantCulture, $"{end}: {(isV6 ? OxmField.Ipv6Dst : OxmField.IpDst).TextOf(target)}:{(ushort)to}");
    }

    private static NodeState StateWith(params ServiceFrontend[] frontends) => StateWith(ServiceScope.Pods, frontends);

    private static NodeState StateWith(ServiceScope scope, params ServiceFrontend[] frontends)
    {
        var state = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network));
        foreach (var pod in s_pods)
            state = state.WithPod(pod.Name, pod.Port, [.. pod.Addresses]);
        var peer = new NodeName("node-2");
        return state.With(ServiceState.Empty.Apply(1, new ServicesChanged("test", [.. frontends], [], []) { Scope = scope })) with
        {
            Tunnels = state.Tunnels.Add(peer, new TunnelEvent.TunnelOpened(peer, "uid", PipelineExample.Peer.Vteps, PipelineExample.Peer.PodCidrs)),
        };
    }

    private static ServiceFrontend Frontend(uint id, string address) => new(
        id, "shop", string.Create(CultureInfo.InvariantCulture, $"s{id}"), "", PortRange.Tcp, 80, [new ServiceAddress(IpAddress.Parse(address))], 0, []);

    private static ServiceFrontend Random(Random random, uint id)
    {
        var v6 = random.Next(2);
        var prefix = v6 == 1 ? "fd00:10:96::" : "10.96.0.";
        string Address(int of) => string.Create(CultureInfo.InvariantCulture, $"{prefix}{of}");
        return Frontend(id, Address((int)id)) with
        {
            Protocol = new[] { PortRange.Tcp, PortRange.Udp, PortRange.Sctp }[random.Next(3)],
            Port = (ushort)random.Next(1, 60_000),
            Addresses =
            [
                new(IpAddress.Parse(Address((int)id))), new(IpAddress.Parse(Address((int)id + 100)), ServiceAddressKind.External),
                new(IpAddress.Parse(Address((int)id + 200)), ServiceAddressKind.LoadBalancer),
            ],
            AffinitySeconds = random.Next(3) == 0 ? random.Next(1, 86_401) : 0,
            InternalPolicy = (TrafficPolicy)random.Next(2),
            SourceRanges = random.Next(3) switch
            {
                0 => null,
                1 => [],
                _ => [v6 == 1 ? Cidr.Parse("fd00:10:244:1::b/128") : Cidr.Parse("10.244.1.11/32")],
            },
            Endpoints =
            [
                .. s_endpoints[v6].Where(_ => random.Next(3) == 0).Select(address => new ServiceEndpoint(
                    IpAddress.Parse(address), (ushort)random.Next(1, 65_536), (EndpointUse)random.Next(1, 4))).Order(),
            ],
        };
    }
}
