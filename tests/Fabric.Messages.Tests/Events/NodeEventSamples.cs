using System.Collections.Immutable;
using System.Text.Json;

namespace Fabric.Messages.Tests;

/// <summary>The events that the stored fixtures hold, by fixture name: manifest with '-' for '/', then perhaps a variant.</summary>
internal static class NodeEventSamples
{
    public static readonly DateTimeOffset At = new(2026, 3, 1, 2, 58, 0, 125, TimeSpan.Zero);
    public static readonly NodeName OwnNode = new("node-a");

    private static readonly AttachmentId s_attachment = new(new ContainerId("c0ffee"), new InterfaceName("eth0"));
    private static readonly PersistenceId s_pool = new("pool", "fabric-v4");
    private static readonly PersistenceId s_agents = AgentEvent.Stream("default");
    private static readonly PersistenceId s_bridge = new("bridge", "br-fabric");

    public static ImmutableSortedDictionary<string, IEvent> All { get; } = new Dictionary<string, IEvent>
    {
        ["attachment-requested-1"] = Requested(),
        ["attachment-requested-1.dated"] = Requested() with { PodCreated = DateTimeOffset.UnixEpoch.AddYears(56) },
        ["attachment-requested-1.delegated"] = Requested() with
        {
            Pod = null, Pools = [], RequestedAddresses = [], IpamPlugin = "host-local",
            DelegatedAddresses = [AddressPrefix.Parse("192.0.2.7/24")],
            Routes = [new PodRoute(Cidr.Parse("0.0.0.0/0"), null), new PodRoute(Cidr.Parse("198.51.100.0/24"), IpAddress.Parse("192.0.2.1"))],
        },
        ["attachment-requested-1.answered"] = Requested() with
        {
            Pools = [], RequestedAddresses = [], IpamPlugin = "host-local",
            DelegatedAddresses = [AddressPrefix.Parse("192.0.2.7/24"), AddressPrefix.Parse("2001:db8::7/64")],
            Delegated = new DelegatedIpamResult(
                [IpAddress.Parse("192.0.2.1"), null], new CniDns(["192.0.2.53"], "example.net", ["svc.example.net"], ["ndots:2"])),
        },
        ["attachment-requested-1.virtual"] = Requested() with
        {
            Virtual = new VirtualAttachment(new NetworkName("blue"), [IpAddress.Parse("10.9.0.200")]),
        },
        ["attachment-requested-1.further"] = Requested() with { OwnerInterface = new InterfaceName("eth0") },
        ["attachment-requested-1.bridge"] = Requested() with
        {
            Pools = [], RequestedAddresses = [], Virtual = UserBridgePort.PlaceholderNetwork,
            UserBridge = new UserBridgePort(
                "", "br1", IsUserspace: false, "native-untagged", 7, [42, 1000, 1001], 17, "system", "net1.web-0", "5d1e", 3000),
        },
        ["attachment-requested-1.function"] = Requested() with
        {
            Pools = [], RequestedAddresses = [], Virtual = UserBridgePort.PlaceholderNetwork, HostInterface = new InterfaceName("pf0vf3"),
            UserBridge = new UserBridgePort("", "br1", IsUserspace: false, "access", 100, [], null, "", null, "", 3000,
                    Function: new VirtualFunction("0000:03:00.5", "enp3s0v3", MacAddress.Parse("0a:58:0a:f4:03:08"), 1500)),
        },
        ["attachment-requested-1.runtime"] = Requested() with
        {
            RuntimeConfig = new RuntimeConfig(
                [new HostPort(8080, 80, "tcp", null), new HostPort(53, 5353, "udp", IpAddress.Parse("192.0.2.10"))],
                new Bandwidth(new RateLimit(10_000_000, 1_048_576), null)),
        },
        ["address-assigned-1"] =
            new PortEvent.AddressAssigned(s_pool, AddressPrefix.Parse("10.244.3.7/24"), IpAddress.Parse("10.244.3.1")),
        ["ofport-assigned-1"] = new PortEvent.OfPortAssigned(new OfPort(64)),
        ["attachment-ready-1"] = Ready(),
        ["attachment-ready-1.timed"] = Ready() with { LinkMadeAt = At, ForwardingAt = At.AddMilliseconds(6) },
        ["attachment-ready-1.beside"] = Ready() with
        {
            SkippedRoutes = [new PodRoute(Cidr.Parse("0.0.0.0/0"), IpAddress.Parse("10.244.3.1"))],
        },
        ["attachment-ready-1.bridge"] = Ready() with { OfPort = UserBridgePort.NoOfPort, UserOfPort = 32769 },
        ["attachment-ready-1.leased"] = Leased(),
        ["attachment-ready-1.mirrored"] = Placed(),
        ["attachment-ready-1.chains"] = Chained(),
        ["attachment-ready-1.mac"] = NewMac(),
        ["attachment-ready-1.repaired"] = Repaired(),
        ["addresses-leased-1"] = Leased(),
        ["place-changed-1"] = Placed(),
        ["chains-changed-1"] = Chained(),
        ["mtu-changed-1"] = NewMtu(),
        ["attachment-ready-1.mtu"] = NewMtu(),
        ["mac-changed-1"] = NewMac(),
        ["link-repaired-1"] = Repaired(),
        ["attachment-failed-1"] = new PortEvent.AttachmentFailed(4, "plumbing", "timeout", "not finished within 30 s"),
        ["attachment-orphaned-1"] = new PortEvent.AttachmentOrphaned("neither veth nor namespace exists"),
        ["detach-requested-1"] = new PortEvent.DetachRequested(5, "DEL"),
        ["port-unplumbed-1"] = new PortEvent.PortUnplumbed(5),
        ["detach-delayed-1"] = new PortEvent.DetachDelayed(6, "removal", "ovsdb: connection refused"),
        ["detach-retried-1"] = new PortEvent.DetachRetried(7, "the agent was restarted meanwhile"),
        ["holding-released-1"] = new PortEvent.AllocationReleased(s_pool),
        ["detached-1"] = new PortEvent.Detached(7),
        ["pool-block-added-1"] = new PoolEvent.BlockAdded(
            new PoolBlock(Cidr.Parse("10.60.0.2/32"), new NetworkSubnet(Cidr.Parse("10.60.0.0/24"), IpAddress.Parse("10.60.0.1"), [], 28), "default/db-0")),
        ["pool-block-removed-1"] = new PoolEvent.BlockRemoved(Cidr.Parse("10.60.0.16/28"), "it is empty"),
        ["pool-closed-1"] = new PoolEvent.PoolClosed(Cidr.Parse("10.244.3.0/24"), "drained"),
        ["pool-opened-1"] = new PoolEvent.PoolOpened(Cidr.Parse("10.244.3.0/24"), 3),
        ["address-allocated-1"] = new PoolEvent.AddressAllocated(s_attachment, IpAddress.Parse("10.244.3.7"), WasQuarantined: false),
        ["address-released-1"] = new PoolEvent.AddressReleased(s_attachment, IpAddress.Parse("10.244.3.7"), At),
        ["bridge-configured-1"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 1, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Geneve,
            6081, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")]),
        ["bridge-configured-1.services"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 2, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Geneve,
            6081, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")],
            [Cidr.Parse("10.96.0.0/12")]),
        ["bridge-configured-1.addresses"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 2, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Geneve,
            6081, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")])
        {
            NodeAddresses = [IpAddress.Parse("203.0.113.10")], SetsTunnelSource = true,
        },
        ["bridge-configured-1.checksums"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 2, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan,
            8472, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")])
        {
            HasTunnelChecksums = true,
        },
        ["bridge-configured-1.routed"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 2, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan, 4789, new Vni(1),
            1450, 65000, [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("10.60.0.0/24")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")])
        {
            RoutedCidrs = [Cidr.Parse("10.60.0.0/24")],
        },
        ["bridge-configured-1.direct"] = new BridgeEvent.BridgeConfigured("br-fabric", "netdev", 2, new InterfaceName("fabric-gw0"),
            MacAddress.Parse("0a:58:0a:f4:03:01"), new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan,
            4789, new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")])
        {
            DirectMtuBytes = 1500,
        },
        ["ofport-taken-1"] = new BridgeEvent.OfPortTaken(s_attachment, new OfPort(64), WasQuarantined: true),
        ["ofport-freed-1"] = new BridgeEvent.OfPortFreed(s_attachment, new OfPort(64), At),
        ["tunnel-opened-1"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "3f2a",
            [IpAddress.Parse("192.0.2.20"), IpAddress.Parse("2001:db8::20")],
            [Cidr.Parse("10.244.4.0/24"), Cidr.Parse("2001:db8:4::/64")]),
        ["tunnel-closed-1"] = new TunnelEvent.TunnelClosed(new NodeName("node-b"), "removed from the mesh"),
        ["tunnel-opened-1.network"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "3f2a",
            [IpAddress.Parse("192.0.2.20"), IpAddress.Parse("2001:db8::20")],
            [Cidr.Parse("10.244.4.0/24"), Cidr.Parse("2001:db8:4::/64")], new NetworkName("blue")),
        ["tunnel-opened-1.key"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "k-vswitch",
            [IpAddress.Parse("192.0.2.20")], [Cidr.Parse("10.244.4.0/24")], null, 0),
        ["tunnel-opened-1.macs"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "flannel",
            [IpAddress.Parse("192.0.2.20")], [Cidr.Parse("10.244.4.0/24")], Key: 1, VtepMacs: [MacAddress.Parse("02:00:00:00:00:14")]),
        ["tunnel-opened-1.routed"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "3f2a",
            [IpAddress.Parse("192.0.2.20")], [Cidr.Parse("10.9.0.64/26")], new NetworkName("blue"), RoutedVni: new Vni(4096)),
        ["tunnel-opened-1.addresses"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "3f2a",
            [IpAddress.Parse("192.0.2.20")], [Cidr.Parse("10.244.4.0/24")], Addresses: [IpAddress.Parse("203.0.113.20")]),
        ["tunnel-opened-2"] = new TunnelEvent.TunnelOpened(new NodeName("node-b"), "3f2a", [IpAddress.Parse("192.0.2.20")], [Cidr.Parse("10.244.4.0/24")])
        {
            HostPorts = [new(new(8080, 80, "tcp", null), IpAddress.Parse("10.244.4.7"))],
        },
        ["tunnel-closed-1.network"] = new TunnelEvent.TunnelClosed(new NodeName("node-b"), "removed from the mesh", new NetworkName("blue")),
        ["pool-opened-1.network"] = new PoolEvent.PoolOpened(Cidr.Parse("10.9.0.0/26"), 0, Subnet()),
        ["network-joined-1"] = new NetworkEvent.NetworkJoined(new NetworkName("blue"), new Vni(4096), 2, [Subnet()], [Cidr.Parse("10.9.0.0/26")]),
        ["network-joined-1.uplink"] = new NetworkEvent.NetworkJoined(new NetworkName("blue"), new Vni(4096), 2, [Subnet()], [Cidr.Parse("10.9.0.0/26")],
            new NetworkUplink(new InterfaceName("eth1"), new OfPort(3), 100)),
        ["network-joined-1.routed"] = new NetworkEvent.NetworkJoined(
            new NetworkName("blue"), new Vni(4096), 2, [Subnet()], [Cidr.Parse("10.9.0.0/26")], IsRouted: true),
        ["network-joined-1.transits"] = new NetworkEvent.NetworkJoined(
            new NetworkName("blue"), new Vni(4096), 2, [Subnet()], [Cidr.Parse("10.9.0.0/26")], Transits:
            [
                new TransitPod("default/sfc", "default/slb", new NodeName("node-b"), MacAddress.Parse("0a:58:0a:09:00:46"), IpAddress.Parse("10.9.0.70"),
                    [Cidr.Parse("10.8.0.0/24")]),
            ]),
        ["network-left-1"] = new NetworkEvent.NetworkLeft(new NetworkName("blue"), "its last pod is gone"),
        ["flows-changed-1"] = new FlowEvent.FlowsChanged([11, 12], [13], "port/c0ffee/eth0#4", At, At.AddMilliseconds(2)),
        ["flows-reprogrammed-1"] = new FlowEvent.FlowsReprogrammed(812, "9c56", "Open vSwitch was restarted", At, At.AddSeconds(1)),
        ["peer-path-changed-1"] = new NodeEvent.PeerPathChanged(OwnNode, "down", "Control Detection Time Expired"),
        ["foreign-groups-found-1"] = new FlowEvent.ForeignGroupsFound(1, ["group_id=7,type=all,bucket=bucket_id:0,actions=output:1"], true),
        ["foreign-ports-found-1"] = new FlowEvent.ForeignPortsFound(["dummy0", "tap7"]),
        ["drift-found-1"] = new FlowEvent.DriftFound(1, ["table=0 priority=9 actions=drop"], 2, ["table=1 actions=resubmit(,2)"], true),
        ["drift-found-1.repaired"] = new FlowEvent.DriftFound(1, ["table=0 priority=9 actions=drop"], 2, ["table=1 actions=resubmit(,2)"], true, At),
        ["history-gap-1"] = new FlowEvent.HistoryGap(At, At.AddMinutes(1), "database or disk is full", [11, 13]),
        ["agent-started-1"] = new NodeEvent.AgentStarted(OwnNode, "71c3", 4, "0.1.0", "b2d4", NewBoot: true),
        ["agent-started-1.dated"] =
            new NodeEvent.AgentStarted(OwnNode, "71c3", 4, "0.1.0", "b2d4", NewBoot: true) { DatesPodsSince = DateTimeOffset.UnixEpoch.AddYears(56) },
        ["agent-stopped-1"] = new NodeEvent.AgentStopped("SIGTERM"),
        ["clock-stepped-1"] = new NodeEvent.ClockStepped(TimeSpan.FromSeconds(-3.5)),
        ["pod-cidrs-withdrawn-1"] = new NodeEvent.PodCidrsWithdrawn([Cidr.Parse("10.244.3.0/24")], "removed"),
        ["attachments-stranded-1"] = new NodeEvent.AttachmentsStranded(
            [AttachmentId.Parse("4f1d3f/eth0")], [Cidr.Parse("10.244.4.0/24")]),
        ["attachments-stranded-1.pods"] = new NodeEvent.AttachmentsStranded(
            [AttachmentId.Parse("4f1d3f/eth0")], [Cidr.Parse("10.244.4.0/24")], [new PodRef("default", "web-0", "0c1d")]),
        ["removed-from-cluster-1"] = new NodeEvent.RemovedFromCluster("by the operator", new DateTimeOffset(2026, 3, 1, 8, 0, 0, TimeSpan.Zero)),
        ["rejoined-cluster-1"] = new NodeEvent.RejoinedCluster(8),
        ["drain-changed-1"] = new NodeEvent.DrainChanged(true),
        ["pod-cidrs-adopted-1"] = new NodeEvent.PodCidrsAdopted([Cidr.Parse("10.244.3.0/24"), Cidr.Parse("2001:db8:3::/64")]),
        ["switch-lost-1"] = new NodeEvent.SwitchLost("ovsdb: connection refused"),
        ["switch-recovered-1"] = new NodeEvent.SwitchRecovered(12, 812, TimeSpan.FromMilliseconds(1850)),
        ["journal-replaced-1"] = new NodeEvent.JournalReplaced("event 17 at ordering 203 is damaged", "journal.db.damaged-1"),
        ["journal-unwritable-1"] = new NodeEvent.JournalUnwritable("database or disk is full"),
        ["history-missing-1"] = new NodeEvent.HistoryMissing(At, At.AddMinutes(1), "database or disk is full"),
        ["cluster-event-observed-1"] = new ClusterEventObserved(new PersistenceId("mesh", "fabric"), 9, "vtep-left/1",
            Hlc.Parse("1772333880125.2"), JsonElement.Parse("""{"node":"node-b","nodeUid":"3f2a","reason":"removed"}"""),
            "node node-b left the mesh: removed"),
        ["cluster-event-observed-1.agent"] = Unreachable(),
        ["agent-joined-1"] = new AgentEvent.AgentJoined(s_agents, 4, new NodeName("node-b")),
        ["agent-unreachable-1"] = Unreachable(),
        ["agent-reachable-1"] = new AgentEvent.AgentReachable(s_agents, 6, new NodeName("node-b")),
        ["agent-gone-1"] = new AgentEvent.AgentGone(s_agents, 7, new NodeName("node-b"), []),
    }.Concat(OfFeatures).ToImmutableSortedDictionary(StringComparer.Ordinal);

    private static IEnumerable<KeyValuePair<string, IEvent>> OfFeatures => typeof(IEventSamples).Assembly.GetTypes()
        .Where(type => type.IsClass && type.IsAssignableTo(typeof(IEventSamples)))
        .SelectMany(type => ((IEventSamples)Activator.CreateInstance(type)!).ByFixture);

    private static AgentEvent.AgentUnreachable Unreachable() => new(s_agents, 5, new NodeName("node-b"), ["node-a", "node-c"]);

    private static NetworkSubnet Subnet() =>
        new(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [Cidr.Parse("10.9.0.250/32")], 26);

    private static PortEvent.AttachmentReady Ready() => new(3, 17, MacAddress.Parse("0a:58:0a:f4:03:f7"), 2,
        MacAddress.Parse("0a:58:0a:f4:03:07"), new OfPort(64), "0f6c4b1e-52a1-4f6e-9d06-1b7f5a4c9a10");

    private static PortEvent.AddressesLeased Leased() => new(new DeferredIpamLease(
        [AddressPrefix.Parse("192.0.2.50/24")], [new PodRoute(Cidr.Parse("0.0.0.0/0"), IpAddress.Parse("192.0.2.1"))],
        new DelegatedIpamResult([IpAddress.Parse("192.0.2.1")], CniDns.Empty)));

    private static PortEvent.UserBridgePortChanged Placed() => new(
        new UserBridgePort("", "br1", IsUserspace: false, "access", 100, [], null, "", null, "", 3000,
            [new PortMirrorRole("mirror-1", true, false, false), new PortMirrorRole("mirror-2", false, false, true)]));

    private static PortEvent.ChainsChanged Chained() =>
        new(new ServiceChainConfig([new PodRoute(Cidr.Parse("10.8.0.0/24"), IpAddress.Parse("10.9.0.70"))], Forwards: true));

    private static PortEvent.MtuChanged NewMtu() => new(1500);

    private static PortEvent.MacChanged NewMac() => new(MacAddress.Parse("0a:58:0a:f4:03:99"));

    private static PortEvent.LinkRepaired Repaired() => new(["its MTU was 1500", "it was down"]);

    private static PortEvent.AttachmentRequested Requested() => new(s_attachment, new NetworkName("fabric"), "sha256:77aa",
        new SandboxRef("/run/netns/a", 4, 4026532281), new InterfaceName("fab0123456789a"), MacAddress.Parse("0a:58:0a:f4:03:07"), 1450,
        new PodRef("default", "web-0", "5d1e"), s_bridge, [s_pool, new PersistenceId("pool", "fabric-v6")],
        [IpAddress.Parse("10.244.3.7")], null, [], [], 3, "b2d4");
}

/// <summary>A feature's part of <see cref="NodeEventSamples.All"/>.</summary>
internal interface IEventSamples
{
    Dictionary<string, IEvent> ByFixture { get; }
}
