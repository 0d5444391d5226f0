using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Resolves an ovs-cni configuration to the port's bridge, and to the virtual function for hardware offload.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class OvsPortLocator(NodeProjection projection, IUserBridges bridges, IKernel kernel, Func<CniSettings> settings)
{
    public async Task<(UserPortLocation? Location, CniError? Error)> FindAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var ovs = request.Configuration.Ovs!;
        VfLookup.Found? function = null;
        if (ovs.DeviceId.Length > 0)
        {
            var (found, refusal) = await FindFunctionAsync(request, cancellationToken);
            if (found is null)
                return (null, refusal);
            function = found;
        }
        try
        {
            var bridgesByName = await bridges.ReadAsync(ovs.Database, cancellationToken);
            var name = ovs.Bridge.Length > 0 ? ovs.Bridge : function!.Uplinks.Select(u => BridgeOf(u, bridgesByName)).OfType<string>().FirstOrDefault();
            if (name is null)
            {
                return (null, CniErrors.InvalidConfiguration("bridge", null,
                    $"the bridge for {ovs.DeviceId}, because no bridge has its uplink {string.Join(" or ", function!.Uplinks)} as a port",
                    request.Correlation));
            }
            var fabricBridge = settings().Bridge;
            if (bridgesByName.TryGetValue(name, out var bridge) && name != fabricBridge)
            {
                return (new UserPortLocation(ovs.ToPort(name, bridge.IsUserspace, function?.Function), function?.Representor), null);
            }
            var others = string.Join(", ", bridgesByName.Keys.Where(b => b != fabricBridge));
            return (null, CniErrors.InvalidConfiguration("bridge", $"\"{name}\"",
                name == fabricBridge
                    ? "a bridge of your own: this one is managed by Fabric. To attach to it, use a configuration of type fabric-cni"
                    : "a bridge that exists, because Fabric does not create it: "
                        + (others.Length > 0 ? $"Open vSwitch has {others}" : "Open vSwitch has none; ovs-vsctl add-br creates one"),
                request.Correlation));
        }
        catch (SwitchException e)
        {
            return (null, CniErrors.TryAgainLater(e.Message, request.Correlation));
        }
    }

    private async Task<(VfLookup.Found? Found, CniError? Error)> FindFunctionAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var address = request.Configuration.Ovs!.DeviceId;
        foreach (var (attachment, port) in projection.State.Ports)
        {
            if (port.Request!.UserBridge is not { Function: { } assigned } userPort || assigned.Address != address)
                continue;
            // A repeated ADD: the virtual function is already in the pod, where it can't be inspected from the host. The bridge's name stands in for
            // the uplink, and finds the same bridge, because each bridge has an internal port with its own name.
            return attachment == request.Attachment
                ? (new VfLookup.Found(assigned, port.Request.HostInterface, [userPort.Bridge]), null)
                : (null, CniErrors.TryAgainLater($"deviceID {address} is still attached to {attachment}", request.Correlation));
        }
        try
        {
            return await kernel.FindVfAsync(address, cancellationToken) switch
            {
                VfLookup.Found found => (found, null),
                VfLookup.Invalid invalid => (null, CniErrors.InvalidConfiguration("deviceID", $"\"{address}\"", invalid.Requirement, request.Correlation)),
                VfLookup.Unavailable unavailable =>
                    (null, CniErrors.TryAgainLater($"deviceID {address} can't be attached: {unavailable.Reason}", request.Correlation)),
                var other => throw new InvariantBrokenException($"unexpected {other}"),
            };
        }
        catch (KernelException e)
        {
            return (null, CniErrors.InputOutput($"looking for deviceID {address}", e.Message, request.Correlation));
        }
    }

    private static string? BridgeOf(string uplink, ImmutableSortedDictionary<string, UserBridge> bridgesByName) =>
        bridgesByName.Values.FirstOrDefault(b => b.Devices.Contains(uplink))?.Name;
}

/// <summary>A port's location.</summary>
/// <param name="Representor">The host device that becomes the port; null if a veth pair will be created.</param>
internal sealed record UserPortLocation(UserBridgePort Port, InterfaceName? Representor);
