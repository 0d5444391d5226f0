using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;

namespace Fabric.Cli;

/// <summary>Puts a past flow table into a private Open vSwitch, and leaves that running.</summary>
internal static class ReplaySwitch
{
    /// <exception cref="HistoryException">There was no bridge then, or Open vSwitch can't be started here.</exception>
    public static async Task<ScratchSwitchInfo> StartAsync(NodeHistory history, PastState past, CancellationToken cancellationToken)
    {
        var state = past.State;
        if (state.Bridge.Configured is not { } bridge)
            throw new HistoryException($"the node had no bridge at #{state.Ordering}");
        // This includes the flows that other programs had added, as far as the journal recorded them: they were on the bridge too.
        var node = await PastNode.FromStateAsync(await FeatureStates.LoadAllAsync(history, past, cancellationToken), new FlowTexts(history), cancellationToken);
        var flows = node.Tables.All.ToImmutableArray();
        var ports = PortsOf(state, bridge);
        var folder = Path.Combine(Path.GetTempPath(), $"fabric-replay-{Path.GetRandomFileName()[..6]}");
        try
        {
            await using var ovs = await ScratchSwitch.StartAsync(folder, TimeProvider.System, cancellationToken);
            await ovs.AddBridgeAsync(bridge.Bridge, ports, node.Groups, flows, cancellationToken);
            ovs.Keep();
            return new ScratchSwitchInfo(folder, bridge.Bridge, state.Ordering, past.Moment.Time, ports.Length, flows.Length, ovs.Pids,
                CommandsFor(folder, bridge, state));
        }
        catch (ScratchSwitchException e)
        {
            throw new HistoryException(e.IsNotInstalled
                ? $"{e.Message}. Copy the journal to a host that has Open vSwitch: fabric journal export" : e.Message, e);
        }
    }

    private static ImmutableArray<PortSpec> PortsOf(NodeState state, BridgeEvent.BridgeConfigured bridge) =>
    [
        new PortSpec(bridge.TunnelPort.Value) { OfPortRequest = bridge.TunnelOfPort.Value },
        new PortSpec(bridge.Gateway.Value) { OfPortRequest = bridge.GatewayOfPort.Value },
        .. state.Ports.Values.Where(p => p.IsDesired && p.OfPort is not null)
            .Select(p => new PortSpec(p.Request!.HostInterface.Value) { OfPortRequest = p.OfPort!.Value.Value }),
    ];

    private static ImmutableArray<string> CommandsFor(string folder, BridgeEvent.BridgeConfigured bridge, NodeState state)
    {
        var environment = $"export OVS_RUNDIR={folder}";
        var commands = ImmutableArray.Create(
            environment, $"ovs-ofctl -O OpenFlow15 --no-stats dump-flows {bridge.Bridge}", $"ovs-vsctl --db=unix:{folder}/db.sock show");
        // An example that the reader can adapt: from one pod to another, or to itself if there is only one.
        PortState[] pods = [.. state.Ports.Values.Where(p => p.IsDesired && p.OfPort is not null && p.Addresses.Any(a => !a.Address.IsV6)).Take(2)];
        return pods is not [var from, ..] ? commands : commands.Add(
            $"ovs-appctl ofproto/trace {bridge.Bridge} 'in_port={from.OfPort},tcp,dl_src={from.Request!.Mac},dl_dst={VirtualMac.Value},"
            + $"nw_src={V4(from)},nw_dst={V4(pods[^1])},nw_ttl=64,tcp_src=40000,tcp_dst=80'");
    }

    private static IpAddress V4(PortState port) => port.Addresses.First(a => !a.Address.IsV6).Address;
}
