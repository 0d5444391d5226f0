using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>Compares options with those that a node has been running with, and refuses the changes that would cut its pods off. Pure.</summary>
/// <param name="Effective">The options, with the previous value in place of each refused one.</param>
/// <param name="Refusals">The cause and the remedy of each refusal.</param>
public sealed record OptionReview(NodeOptions Effective, ImmutableArray<string> Refusals)
{
    /// <summary>The options that <c>--confirm-change</c> takes.</summary>
    public static ImmutableArray<string> Confirmable { get; } = ["overlay", "overlay-port", "vni", "bridge", "datapath-type"];

    public static OptionReview Of(NodeOptions desired, NodeState state, ObservedClusterSettings cluster)
    {
        var review = new OptionReview(desired, []);
        // A bridge that never had flows carries no traffic, and its options may be the reason.
        return state is { Bridge.Configured: { } bridge, Flows.Programmed.IsEmpty: false }
            ? review.ReviewOverlay(bridge, state, cluster.Overlay).ReviewBridge(bridge, state).ReviewServiceCidrs(bridge, state, cluster.ServiceRanges)
            : review;
    }

    /// <summary>Whether the review needs <see cref="ObservedClusterSettings.ServiceRanges"/>.</summary>
    public static bool NarrowsServiceCidrs(NodeOptions desired, NodeState state) =>
        (state.Bridge.Configured?.ServiceCidrs ?? []).Any(before => !desired.ServiceCidrs.Any(c => c.Contains(before)));

    /// <returns>Why the overlay options are refused; null if they match the other nodes', or --confirm-change lists the differences.</returns>
    public static string? OverlayFault(NodeOptions options, OverlaySettings peers) =>
        UnconfirmedChangeFault(options, [.. OverlaySettings.Of(options).ChangesFrom(peers)], $"would cut this node off from the others, which use {peers}");

    /// <summary>
    /// Why --cluster-cidr does not match the cluster, or null. The bridge always has the cluster's CIDRs, but features also use the option to tell pods from
    /// other addresses.
    /// </summary>
    public static string? ClusterCidrFault(NodeOptions options, NodeState state)
    {
        var used = state.Bridge.Configured?.PodCidrRanges ?? [];
        Cidr[] foreign = [.. options.ClusterCidrs.Where(c => used.Any(u => u.IsV6 == c.IsV6) && !used.Any(c.Overlaps))];
        return foreign.Length == 0 ? null
            : $"cluster-cidr={string.Join(',', foreign)} is not this cluster's pod network, which is {string.Join(',', used)}: "
                + "correct the option, or add the range with fabric cidr add";
    }

    private static string? UnconfirmedChangeFault(NodeOptions options, string[] changes, string effect) => options.ConfirmedChanges.IsSupersetOf(changes) ? null
        : $"{string.Join(',', changes)} {effect}: restore the option, or accept the interruption with --confirm-change {string.Join(',', changes)}";

    private OptionReview ReviewOverlay(BridgeEvent.BridgeConfigured bridge, NodeState state, OverlaySettings? cluster)
    {
        var previous = Effective with { Overlay = bridge.Overlay, OverlayPort = bridge.OverlayPort, Vni = bridge.Vni };
        if (Effective.Vni != bridge.Vni && state.Networks.Values.FirstOrDefault(n => n.Vni == Effective.Vni) is { } network)
            return Refuse($"vni={Effective.Vni} belongs to the virtual network {network.Network}: choose another VNI", previous);
        return state.Tunnels.IsEmpty || cluster == OverlaySettings.Of(Effective) ? this
            : Refuse(OverlayFault(Effective, OverlaySettings.Of(previous)), previous);
    }

    private OptionReview ReviewBridge(BridgeEvent.BridgeConfigured bridge, NodeState state)
    {
        var previous = Effective with { Bridge = new InterfaceName(bridge.Bridge), DatapathType = bridge.DatapathType };
        var effect = $"would cut off this node's pods, which are on the {bridge.DatapathType} bridge {bridge.Bridge}";
        return state.Ports.IsEmpty ? this : Refuse(UnconfirmedChangeFault(Effective, [.. Values(Effective).Except(Values(previous))], effect), previous);

        static string[] Values(NodeOptions options) => [$"bridge={options.Bridge}", $"datapath-type={options.DatapathType}"];
    }

    private OptionReview ReviewServiceCidrs(BridgeEvent.BridgeConfigured bridge, NodeState state, ImmutableArray<Cidr>? ranges)
    {
        var (before, desired) = (bridge.ServiceCidrs ?? [], Effective.ServiceCidrs);
        // Check only the Service ranges that the previous value covered. One that it lacked too is no reason to stop a rollout.
        var served = from range in ranges ?? before from old in before where old.Overlaps(range) select old.Contains(range) ? range : old;
        var lost = string.Join(',', served.Where(range => !desired.Any(c => c.Contains(range))));
        IpAddress[] nodes = [.. state.Tunnels.Values.SelectMany(t => t.Vteps).Concat(bridge.Vteps)
            .Where(a => desired.Any(c => c.Contains(a)) && !before.Any(c => c.Contains(a)))];
        var problem = nodes.Length > 0 ? $"contains the node address {nodes[0]}"
            : lost.Length == 0 ? null
            : ranges is null ? $"leaves out {lost}, and the API server has not confirmed that no Service uses it"
            : $"leaves out the ClusterIPs of {lost}";
        return problem is null ? this : Refuse(
            $"service-cidr={string.Join(',', desired)} {problem}: set it to auto, or to kube-apiserver's --service-cluster-ip-range",
            Effective with { ServiceCidrs = before });
    }

    private OptionReview Refuse(string? refusal, NodeOptions previous) => refusal is null ? this : new(previous, Refusals.Add(refusal));
}

/// <summary>The settings that the cluster actually uses. They can show that a changed option is a correction.</summary>
/// <param name="Overlay">Null while it is unknown.</param>
/// <param name="ServiceRanges">The ranges of ClusterIPs: null while they are unknown, and empty without Kubernetes.</param>
public sealed record ObservedClusterSettings(OverlaySettings? Overlay = null, ImmutableArray<Cidr>? ServiceRanges = null);
