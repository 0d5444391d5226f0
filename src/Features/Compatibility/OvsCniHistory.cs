using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility;

/// <summary>Adds the pod ports on user-managed bridges to <c>fabric ports</c> and <c>fabric verify</c>.</summary>
internal sealed class OvsCniHistory : IPortDetails
{
    public PortEntry AddTo(PortEntry entry, PortState port, NodeState state) => port.Request?.UserBridge is { } userPort
        ? entry with { VirtualNetwork = null, UserBridge = new UserBridgeEntry(userPort.Bridge, userPort.Vlans, port.Ready?.UserOfPort) }
        : entry;

    public string? NetworkOf(PortState port) => port.Request?.UserBridge is { } userPort ? $"bridge {userPort.Bridge}, {userPort.Vlans}" : null;

    /// <param name="rows">The agent's own Open vSwitch. Ports of other databases are not compared.</param>
    public IEnumerable<Difference> Compare(NodeState state, OpenVSwitchView rows) => state.Ports.Values
        .Where(p => p is { Stage: PortStage.Ready, Request.UserBridge.Database: "" }).SelectMany(p => ComparePort(p.Request!, p.Request!.UserBridge!, rows));

    private static IEnumerable<Difference> ComparePort(PortEvent.AttachmentRequested request, UserBridgePort desired, OpenVSwitchView rows)
    {
        var (name, cause) = (request.HostInterface.Value, new EventReference.Event(Port.Id(request.Attachment), "attachment-requested"));
        if (!rows.Bridges.TryGetValue(desired.Bridge, out var bridge))
        {
            yield return new Difference("bridge missing", desired.Bridge, $"port {name}", null, cause);
            yield break;
        }
        if (!rows.Ports.TryGetValue(name, out var port) || !rows.Interfaces.TryGetValue(name, out var device))
        {
            yield return new Difference("port missing", name, $"on bridge {desired.Bridge}", null, cause);
            yield break;
        }
        if (!bridge.Ports.Contains(port.Uuid))
        {
            yield return new Difference("port on another bridge", name, desired.Bridge,
                rows.Bridges.Values.FirstOrDefault(b => b.Ports.Contains(port.Uuid))?.Name, cause);
        }
        if (UserPortVlans.Of(desired) is var vlans && port.Vlans != vlans)
            yield return new Difference("wrong VLANs", name, UserPortVlans.Format(vlans), UserPortVlans.Format(port.Vlans), cause);
        if (device.Error is { Length: > 0 } error)
            yield return new Difference("port not open", name, "an open device", error, cause);
        else if (device.HasVanished)
            yield return new Difference("device gone", name, "a network device", null, cause);
    }
}
