using System.Net;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.TestSetup;

namespace Fabric.Bench;

/// <summary>
/// What Fabric's flows cost a packet: between two pods on Fabric's bridges, and between two on plain ones of the same ovs-vswitchd, on one node and on two,
/// without policies and with 10,000.
/// </summary>
internal static class DatapathBenchmark
{
    private const string PlainBridge = "fabt-plain";

    public static async Task RunAsync(Results results, int rounds)
    {
        foreach (var count in Scale.Of<int[]>([0, 10_000], [1_000]))
        {
            var node = new PolicyNode();
            if (count > 0)
            {
                node.ReadPods();
                var change = node.Compile(new MadeUpPolicies(count));
                node.State = node.State.With(node.State.Policies.Apply(1, change));
            }
            await OnOneNodeAsync(results, rounds, node.State, $"{count:n0} policies");
            await OnTwoNodesAsync(results, rounds, node.State, $"{count:n0} policies");
        }
    }

    private static async Task OnOneNodeAsync(Results results, int rounds, NodeState state, string policies)
    {
        using var ovs = ScratchOvs.Start(datapath: LabDatapath.Userspace);
        ovs.AddBridge(PlainBridge, "standalone");
        var flows = await ProgramAsync(ovs, state);
        // A policy lets the second pod in to port 80 of the first.
        PortState[] ports = [.. state.Ports.Values.OrderBy(p => p.OfPort).Take(2)];
        Compare(results, rounds, $"of a node, {flows:n0} flows, {policies}", (ovs, ports[0]), (ovs, ports[1]));
    }

    private static async Task OnTwoNodesAsync(Results results, int rounds, NodeState state, string policies)
    {
        using var wire = LabUnderlay.Create(datapath: LabDatapath.Userspace);
        using var first = LabNode.Create(wire);
        using var second = LabNode.Create(wire);
        // Another number than the server has, and so another MAC.
        var port = PolicyNode.PortOf(MadeUpPolicies.AllowedPeer, 1);
        var peer = NodeState.Initial with { Bridge = state.Bridge, Ports = NodeState.Initial.Ports.Add(port.Request!.Attachment, port) };
        var flows = await JoinAsync(first, state, "10.128.0.0/24", second.Address, "10.128.1.0/24");
        await JoinAsync(second, peer, "10.128.1.0/24", first.Address, "10.128.0.0/24");
        // The first packet to a node is lost while its address is resolved.
        first.WaitUntilReaches(second.Address);
        Compare(results, rounds, $"of two nodes, {flows:n0} flows, {policies}", (first.Ovs, state.Ports.Values.MinBy(p => p.OfPort)!), (second.Ovs, port));
    }

    /// <summary>Both bridges of a node lead to the other node, by a tunnel each.</summary>
    private static async Task<int> JoinAsync(LabNode node, NodeState state, string pods, IPAddress peer, string peersPods)
    {
        var bridge = PolicyNode.Configuration() with { Vteps = [IpAddress.From(node.Address)], PodCidrs = [Cidr.Parse(pods)] };
        var way = new TunnelEvent.TunnelOpened(new NodeName("peer"), "uid", [IpAddress.From(peer)], [Cidr.Parse(peersPods)]);
        var flows = await ProgramAsync(node.Ovs, state with
        {
            Bridge = state.Bridge with { Configured = bridge },
            Tunnels = state.Tunnels.Add(way.Peer, way),
        });
        AddTunnel(bridge.Bridge, bridge.TunnelPort.Value, "flow", "flow", bridge.OverlayPort);
        node.Ovs.AddBridge(PlainBridge, "standalone");
        // Of another UDP port: Open vSwitch prefers the tunnel that names the peer.
        AddTunnel(PlainBridge, "fabt-tun", peer.ToString(), "1", bridge.OverlayPort + 1);
        return flows;

        void AddTunnel(string to, string name, string remote, string key, int udpPort) => node.Ovs.Vsctl("add-port", to, name, "--", "set", "Interface", name,
            "type=vxlan", $"options:remote_ip={remote}", $"options:key={key}", $"options:dst_port={udpPort}", $"ofport_request={bridge.TunnelOfPort.Value}");
    }

    private static async Task<int> ProgramAsync(ScratchOvs ovs, NodeState state)
    {
        var bridge = PolicyNode.Configuration().Bridge;
        ovs.AddBridge(bridge);
        await using var connection = await OpenFlowConnection.ConnectAsync("unix:" + ovs.ManagementSocket(bridge), TimeProvider.System);
        FlowMod[] flows = [.. AgentTestOptions.NewFlowPlan().Compute(state).SelectMany(owned => owned.Value).Select(planned => FlowMod.Add(planned.Flow))];
        await connection.ApplyBundleAsync(flows);
        return flows.Length;
    }

    private static void Compare(Results results, int rounds, string pods, (ScratchOvs Node, PortState Port) server, (ScratchOvs Node, PortState Port) client)
    {
        using var mine = PodPair.Create(PolicyNode.Configuration().Bridge, server, client);
        using var plain = PodPair.Create(PlainBridge, server, client);
        Measure(results, rounds, $"TCP between pods {pods}", "Gbit/s", mine.Send, plain.Send, 1.0);
        Measure(results, rounds, "  new connections", "/s", () => mine.Connect(), () => plain.Connect(), 0.95);
    }

    private static void Measure(Results results, int rounds, string measure, string unit, Func<double> mine, Func<double> plain, double goal)
    {
        List<double> ours = [], theirs = [];
        for (var round = -1; round < rounds; round++)
        {
            var (a, b) = (mine(), plain());
            if (round < 0)
                continue;
            ours.Add(a);
            theirs.Add(b);
        }
        results.Add(new ResultRow(measure, unit, Median(ours), null, Median(theirs), "a plain bridge of the same ovs-vswitchd", goal, GoalIsFloor: true));
    }

    private static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);
}
