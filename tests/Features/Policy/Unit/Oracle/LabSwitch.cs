using System.Collections.Immutable;
using System.Net;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.TestSetup;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A node's state as its agent would have it, and the flows that follow from it.</summary>
internal sealed class LabSwitch
{
    public const ushort TunnelPort = 1;
    public const ushort GatewayPort = 2;
    private const ushort FirstPodPort = 11;
    private const int VirtualZone = 2;
    private static readonly Vni VirtualVni = new(8000);
    private static readonly NetworkName Virtual = new(RandomObjects.VirtualNetwork);
    private static readonly ImmutableArray<Cidr> ClusterCidrs = [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:10:244::/48")];

    private readonly Dictionary<AttachmentId, LabPort> _ports = [];
    private readonly FlowPlan _plan = AgentTestOptions.NewFlowPlan();
    private ushort _lastPort = FirstPodPort - 1;

    public LabSwitch(LabNode node)
    {
        Node = node;
        var peers = LabNode.All.Where(peer => peer != node).ToArray();
        State = NodeState.Initial with
        {
            Bridge = NodeState.Initial.Bridge with { Configured = ConfigurationOf(node) },
            Tunnels = peers.Select(peer => TunnelTo(peer, null)).ToImmutableSortedDictionary(t => t.Peer, t => t),
            Networks = ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>.Empty.Add(Virtual, new NetworkEvent.NetworkJoined(
                Virtual, VirtualVni, VirtualZone, [.. ClusterCidrs.Select(SubnetOf)], BlocksOf(node))),
            NetworkTunnels = peers.Select(peer => TunnelTo(peer, Virtual)).ToImmutableSortedDictionary(t => TunnelEvent.IdOf(Virtual, t.Peer), t => t),
        };
    }

    public LabNode Node { get; }

    public NodeState State { get; private set; }

    /// <summary>The flows as the agent's plan has them, which has grown with every update.</summary>
    public ImmutableArray<PlannedFlow> Flows => FlowsOf(_plan, State);

    public static MacAddress GatewayMacOf(LabNode node) => MacAddress.Parse($"0a:fa:b0:00:01:{node.Number:x2}");

    /// <summary>Attaches the pods that run here now, detaches the others, and takes over what the policies mean.</summary>
    public void Update(ApiObjects cluster, PolicyState policies)
    {
        var wanted = cluster.Interfaces.Where(i => i.Pod["spec"].Text("nodeName") == Node.Name).GroupBy(AttachmentOf).ToDictionary(g => g.Key);
        var ports = State.Ports.RemoveRange(State.Ports.Keys.Where(attachment => !wanted.ContainsKey(attachment)));
        foreach (var (attachment, interfaces) in wanted)
        {
            ImmutableArray<IPAddress> addresses = [.. interfaces.Select(i => i.Address)];
            if (!ports.ContainsKey(attachment) || !_ports[attachment].Addresses.SequenceEqual(addresses))
                _ports[attachment] = LabPort.Make(attachment, interfaces.First(), addresses, ++_lastPort);
            ports = ports.SetItem(attachment, _ports[attachment].State);
        }
        if (!ReferenceEquals(ports, State.Ports) || !ReferenceEquals(policies, State.Policies))
            State = State.With(policies) with { Ports = ports };
    }

    public LabPort PortOf(PodInterface pod) => _ports[AttachmentOf(pod)];

    public static ImmutableArray<PlannedFlow> FlowsOf(FlowPlan plan, NodeState state) => [.. plan.Compute(state).SelectMany(owned => owned.Value)];

    private static AttachmentId AttachmentOf(PodInterface pod) =>
        AttachmentId.Parse($"{pod.Pod.Namespace()}-{pod.Pod.Name()}/{(pod.Network is null ? "eth0" : "net1")}");

    private static BridgeEvent.BridgeConfigured ConfigurationOf(LabNode node) => new("br-fabric", "netdev", 1,
        new InterfaceName("fabric-gw0"), GatewayMacOf(node), new OfPort(GatewayPort), new InterfaceName("fabric-tun0"), new OfPort(TunnelPort),
        OverlayKind.Vxlan, 4789, new Vni(7000), 1450, 1, ClusterCidrs, BlocksOf(node), [IpAddress.From(node.Address)],
        [Cidr.Parse("10.96.0.0/12"), Cidr.Parse("fd00:10:96::/112")]);

    private static TunnelEvent.TunnelOpened TunnelTo(LabNode node, NetworkName? network) =>
        new(new NodeName(node.Name), $"uid-{node.Name}", [IpAddress.From(node.Address)], BlocksOf(node), network,
            Addresses: [.. node.Addresses.Skip(1).Select(IpAddress.From)]);

    private static NetworkSubnet SubnetOf(Cidr cidr) => new(cidr, cidr.At(1), [], cidr.IsV6 ? 64 : 24);

    private static ImmutableArray<Cidr> BlocksOf(LabNode node) => [Cidr.Parse(node.Block(v6: false)), Cidr.Parse(node.Block(v6: true))];
}

/// <summary>A pod's port on the bridge.</summary>
internal sealed record LabPort(ImmutableArray<IPAddress> Addresses, ushort OfPort, MacAddress Mac, PortState State)
{
    public static LabPort Make(AttachmentId attachment, PodInterface pod, ImmutableArray<IPAddress> addresses, ushort number)
    {
        var mac = MacAddress.LocallyAdministered(number);
        var requested = new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "digest", new SandboxRef("/run/netns/a", 4, number),
            new InterfaceName($"fab{number}"), mac, 1400, new PodRef(pod.Pod.Namespace()!, pod.Pod.Name(), pod.Pod["metadata"].Text("uid")!),
            Bridge.Id("br-fabric"), [], [], "host-local", [.. addresses.Select(PrefixOf)], [], 1, "boot",
            pod.Network is { } network ? new VirtualAttachment(new NetworkName(network), []) : null);
        return new LabPort(addresses, number, mac, PortState.Absent.Apply(requested).Apply(new PortEvent.OfPortAssigned(new OfPort(number))));
    }

    private static AddressPrefix PrefixOf(IPAddress address) => new(IpAddress.From(address), address.GetAddressBytes().Length == 4 ? 24 : 64);
}
