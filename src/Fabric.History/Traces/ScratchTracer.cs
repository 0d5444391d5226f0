using System.Runtime.CompilerServices;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Loads recorded flows into a separate Open vSwitch, which then evaluates the packet.</summary>
/// <remarks>Supports one trace at a time.</remarks>
public sealed class ScratchTracer(ScratchSwitch scratch) : IPacketTracer
{
    private readonly ConditionalWeakTable<PastNode, string> _bridges = [];
    private int _count;

    /// <exception cref="ScratchSwitchException">Open vSwitch rejected the flows or ports.</exception>
    public async ValueTask<PacketTrace> TraceAsync(
        PastNode node, Packet packet, ConnectionState connection, CancellationToken cancellationToken)
    {
        if (!_bridges.TryGetValue(node, out var bridge))
        {
            bridge = $"past{++_count}";
            // Port names are unique in the whole switch, port numbers only in a bridge.
            await scratch.AddBridgeAsync(
                bridge, PortsOf(node).Select(port => new PortSpec($"p{_count}-{port}") { OfPortRequest = port }), node.Groups, node.Tables.All,
                cancellationToken);
            _bridges.Add(node, bridge);
        }
        return await scratch.TraceAsync(bridge, packet, [connection], cancellationToken);
    }

    private static IEnumerable<int> PortsOf(PastNode node) => node.State.Ports.Values
        .Where(p => p.IsDesired && p.OfPort is not null).Select(p => (int)p.OfPort!.Value.Value)
        .Concat(node.Bridge is { } bridge ? [bridge.GatewayOfPort.Value, bridge.TunnelOfPort.Value] : []);
}
