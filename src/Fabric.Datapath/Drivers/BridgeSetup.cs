using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Datapath.Drivers;

/// <summary>The bridge with its settings, gateway port and tunnel port in Open vSwitch's database: creates them, and finds what differs.</summary>
/// <param name="sFlowTargets">See <see cref="OvsSwitch.SFlowTargets"/>.</param>
internal sealed class BridgeSetup(BridgeEvent.BridgeConfigured bridge, ImmutableArray<string> sFlowTargets)
{
    private const string SFlowKey = "fabric.cni.dev/sflow";

    private static readonly string[] s_settings = ["datapath_type", "fail_mode", "external_ids", "other_config", "sflow"];

    private string Operation => $"set up bridge {bridge.Bridge}";

    private ImmutableSortedDictionary<string, string> OwnerIds => ImmutableSortedDictionary<string, string>.Empty.Add(ExternalIds.Owner, bridge.Bridge);

    private BridgeSpec Spec => new(bridge.Bridge, bridge.DatapathType)
    {
        // Pin the MAC. Otherwise the bridge takes the lowest MAC of its ports, and changes it with the pods.
        HardwareAddress = bridge.GatewayMac.ToString(),
        // By default, Open vSwitch queues only 100 packets for each of the agent's connections. 512 is its maximum.
        OtherConfig = ImmutableSortedDictionary<string, string>.Empty.Add("disable-in-band", "true").Add("controller-queue-size", "512"),
        ExternalIds = OwnerIds,
    };

    private PortSpec[] Ports =>
    [
        Port(bridge.TunnelPort, bridge.TunnelOfPort) with { Type = TunnelPortSpec.TypeOf(bridge), Options = TunnelPortSpec.OptionsOf(bridge) },
        // The MTU is pinned, because a pod port with a smaller one would pull the gateway's down with it.
        Port(bridge.Gateway, bridge.GatewayOfPort) with { Type = "internal", MtuRequest = bridge.PodMtuBytes },
    ];

    /// <summary>Whether an existing interface matches the spec.</summary>
    public static bool Matches(InterfaceRow actual, PortSpec spec) =>
        actual.Type == spec.Type && actual.OfPortRequest == spec.OfPortRequest && actual.MtuRequest == spec.MtuRequest
        && HaveSameEntries(actual.Options, spec.Options) && HaveSameEntries(actual.Bfd, spec.Bfd);

    /// <summary>Creates or repairs the bridge and both ports, and returns when Open vSwitch has opened the ports.</summary>
    /// <exception cref="SwitchException">Another port conflicts with them, or the datapath does not exist.</exception>
    public async Task ApplyAsync(OpenVSwitchDatabase db, CancellationToken cancellationToken)
    {
        ThrowOnTunnelConflict(db.View);
        await db.EnsureBridgeAsync(Spec, cancellationToken);
        // The interfaces' status is reliable only after a running ovs-vswitchd has written it.
        await db.WaitAppliedAsync(await db.CommitAsync(ConfigureSFlow(db.View.Bridges[bridge.Bridge]), cancellationToken), cancellationToken);
        RequireDatapath(db.View);
        var missing = ImmutableArray.CreateBuilder<PortSpec>();
        foreach (var spec in Ports)
        {
            if (!await TryKeepAsync(db, spec, cancellationToken))
                missing.Add(spec);
        }
        if (missing.Count > 0)
            await db.WaitAppliedAsync(await db.AddPortsAsync(bridge.Bridge, missing.ToImmutable(), cancellationToken), cancellationToken);
        foreach (var spec in Ports)
        {
            var ofPort = await db.WaitForOfportAsync(spec.Name, cancellationToken);
            if (ofPort != spec.OfPortRequest)
            {
                throw new SwitchException(Operation,
                    $"port {spec.Name} has ofport {ofPort}, not {spec.OfPortRequest}: another port of the bridge has that number", isTransient: false);
            }
        }
    }

    /// <summary>Whether a change may alter the result of <see cref="FindDrift"/>. Changes to pods' ports do not.</summary>
    public bool IsAffectedBy(OvsdbRowChange change) => change.Table switch
    {
        "Bridge" => change is not { Before: { } before, After: { } after } || s_settings.Any(column => !before[column].Equals(after[column])),
        "Port" or "Interface" => (change.After ?? change.Before)?["name"].Text is var name && (name == bridge.Gateway.Value || name == bridge.TunnelPort.Value),
        _ => false,
    };

    /// <summary>What is missing or different, for an operator; null if nothing is. O(ports).</summary>
    public string? FindDrift(OvsdbSnapshot snapshot)
    {
        var view = new OpenVSwitchView(snapshot);
        if (!view.Bridges.TryGetValue(bridge.Bridge, out var row))
            return $"bridge {bridge.Bridge} was deleted";
        if (!OpenVSwitchTransactions.EnsureBridge(view, Spec).Operations.IsEmpty || !sFlowTargets.IsEmpty && snapshot["Bridge"][row.Uuid]["sflow"].Count == 0)
            return $"the settings of bridge {bridge.Bridge} were changed";
        foreach (var spec in Ports)
        {
            if (InterfaceOf(view, spec) is not { } actual)
                return $"port {spec.Name} was removed from bridge {bridge.Bridge}";
            if (!Matches(actual, spec) || !IsOpen(actual))
                return $"port {spec.Name} was changed{(actual.Error is { Length: > 0 } error ? $": {error}" : "")}";
        }
        return null;
    }

    /// <summary>Throws if the bridge has no datapath. Without the kernel module, ovs-vswitchd only logs that, and opens none of the ports.</summary>
    private void RequireDatapath(OpenVSwitchView view)
    {
        if (view.Interfaces.GetValueOrDefault(bridge.Bridge) is null or { OfPort: > 0 })
            return;
        throw new SwitchException(Operation, $"Open vSwitch can't create a bridge with datapath type {bridge.DatapathType}; its log says why"
            + (DatapathTypes.IsKernel(bridge.DatapathType) ? ". Load the kernel module (modprobe openvswitch), or set --datapath-type netdev" : ""),
            isTransient: true);
    }

    /// <returns>False if the port must be added.</returns>
    private async Task<bool> TryKeepAsync(OpenVSwitchDatabase db, PortSpec spec, CancellationToken cancellationToken)
    {
        if (InterfaceOf(db.View, spec) is not { } actual)
            return false;
        if (IsOpen(actual) && Matches(actual with { Options = spec.Options, MtuRequest = spec.MtuRequest }, spec))
        {
            // Options and MTU change in place. Recreating the port would lose packets, and the gateway's addresses.
            if (!Matches(actual, spec))
            {
                var update = new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(actual.Uuid)], OvsdbRow.Empty
                    .With("options", OvsdbValue.TextMap(spec.Options)).With("mtu_request", spec.MtuRequest is { } mtu ? (OvsdbValue)mtu : OvsdbValue.EmptySet));
                await db.WaitAppliedAsync(await db.CommitAsync(OvsdbTransaction.Empty.With(update), cancellationToken), cancellationToken);
            }
            return true;
        }
        await db.RemovePortsAsync(bridge.Bridge, [spec.Name], cancellationToken);
        return false;
    }

    private InterfaceRow? InterfaceOf(OpenVSwitchView view, PortSpec spec) =>
        view.Ports.TryGetValue(spec.Name, out var port) && view.Bridges.TryGetValue(bridge.Bridge, out var row) && row.Ports.Contains(port.Uuid)
            ? view.Interfaces.GetValueOrDefault(spec.Name)
            : null;

    /// <summary>Whether Open vSwitch has opened the device. An internal port whose device was deleted keeps its number, but loses its MAC.</summary>
    private static bool IsOpen(InterfaceRow actual) =>
        actual.OfPort == actual.OfPortRequest && actual.Error is not { Length: > 0 } && (actual.Type != "internal" || actual.MacInUse is not null);

    /// <summary>
    /// Refuses to start beside another port with the same encapsulation and UDP port, and names it. That port would take packets away from ours, or
    /// ours would not open ("File exists"; docs/reference/pod-network.md).
    /// </summary>
    private void ThrowOnTunnelConflict(OpenVSwitchView view)
    {
        var type = TunnelPortSpec.TypeOf(bridge);
        foreach (var name in view.Bridges.Keys.Where(name => name != bridge.Bridge))
        {
            foreach (var port in view.PortsOf(name))
            {
                if (!view.Interfaces.TryGetValue(port.Name, out var device) || device.Type != type || UsesVniZero(device))
                    continue;
                var udpPort = device.Options.GetValueOrDefault("dst_port", bridge.Overlay == OverlayKind.Geneve ? "6081" : "4789");
                if (bridge.Overlay == OverlayKind.Gre || udpPort == bridge.OverlayPort.ToString(CultureInfo.InvariantCulture))
                {
                    throw new SwitchException(Operation,
                        $"port {port.Name} of bridge {name} is a {type} tunnel{(bridge.Overlay == OverlayKind.Gre ? "" : $" on UDP port {udpPort}")} too, "
                        + "and Open vSwitch would mix up their packets; choose another --overlay-port or --overlay",
                        isTransient: false);
                }
            }
        }
    }

    /// <summary>A port with VNI 0 does not conflict: Open vSwitch prefers an exact VNI to a wildcard, and Fabric never uses VNI 0.</summary>
    private static bool UsesVniZero(InterfaceRow device) => device.Options.GetValueOrDefault("key") == "0";

    /// <summary>Configures the sFlow collectors. If the agent has none, an sFlow configuration made by an operator is left alone.</summary>
    private OvsdbTransaction ConfigureSFlow(BridgeRow row)
    {
        if (sFlowTargets.IsEmpty && !row.ExternalIds.ContainsKey(SFlowKey))
            return OvsdbTransaction.Empty;
        ImmutableArray<OvsdbCondition> thisBridge = [OvsdbCondition.Row(row.Uuid)];
        if (sFlowTargets.IsEmpty)
        {
            return OvsdbTransaction.Empty.With(
                new OvsdbOperation.Update("Bridge", thisBridge, OvsdbRow.Empty.With("sflow", OvsdbValue.EmptySet)),
                new OvsdbOperation.Mutate("Bridge", thisBridge, [new("external_ids", OvsdbMutator.Delete, OvsdbValue.Of(SFlowKey))]));
        }
        var targets = OvsdbValue.Set(sFlowTargets.Select(OvsdbAtom.String));
        return OvsdbTransaction.Empty.Insert("sFlow", OvsdbRow.Empty.With("targets", targets), out var collector).With(
            new OvsdbOperation.Update("Bridge", thisBridge, OvsdbRow.Empty.With("sflow", collector)),
            new OvsdbOperation.Mutate("Bridge", thisBridge, [.. OvsdbMutation.SetPairs("external_ids", OvsdbValue.TextMap([new(SFlowKey, "true")]))]));
    }

    private PortSpec Port(InterfaceName name, OfPort number) =>
        new(name.Value) { OfPortRequest = number.Value, PortExternalIds = OwnerIds, InterfaceExternalIds = OwnerIds };

    private static bool HaveSameEntries(ImmutableSortedDictionary<string, string> left, ImmutableSortedDictionary<string, string> right) =>
        left.Count == right.Count && left.All(o => right.GetValueOrDefault(o.Key) == o.Value);
}
