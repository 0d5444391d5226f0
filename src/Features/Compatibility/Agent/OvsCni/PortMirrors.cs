using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>Builds transactions that add ports to mirrors and remove them. Nothing else in a mirror changes.</summary>
/// <remarks>
/// ovs-cni creates an empty mirror and adds its ports a moment later. So an empty mirror is removed only if Fabric created it, or if the caller knows that
/// no port is about to be added. Each removal asserts that the mirror is still empty.
/// </remarks>
internal sealed class PortMirrors(NodeName node)
{
    private const string Sources = "select_src_port", Destinations = "select_dst_port", Output = "output_port";

    private static readonly string[] s_portColumns = [Sources, Destinations, Output];

    /// <summary>Adds a port to mirrors of its bridge. A missing mirror is created; a mirror that has another output port keeps it.</summary>
    public OvsdbTransaction AddPort(OpenVSwitchView view, BridgeRow bridge, Guid port, IEnumerable<PortMirrorRole> portRoles)
    {
        var transaction = OvsdbTransaction.Empty;
        foreach (var roles in portRoles.GroupBy(u => u.Name, StringComparer.Ordinal))
        {
            var row = ListMirrors(view, bridge).Where(m => m.Name == roles.Key).OrderByDescending(HasOvsCniOwner).FirstOrDefault();
            var columns = roles.SelectMany(ColumnsOf).Distinct().Where(c => c != Output || row?.Output is null).ToArray();
            if (columns.Length == 0)
                continue;
            transaction = row is not null
                ? transaction.With(new OvsdbOperation.Mutate(
                    "Mirror", [OvsdbCondition.Row(row.Uuid)], [.. columns.Select(c => new OvsdbMutation(c, OvsdbMutator.Insert, port))]))
                : transaction.Insert("Mirror", columns.Aggregate(NewMirror(roles.Key), (r, c) => r.With(c, port)), out var mirror).With(
                    new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(bridge.Uuid)], [new("mirrors", OvsdbMutator.Insert, mirror)]));
        }
        return transaction;
    }

    /// <summary>Whether a mirror would be empty after <see cref="RemovePort"/> removes the port.</summary>
    public static bool IsLastPort(MirrorRow mirror, Guid port, bool? isConsumer) =>
        mirror.Sources.Concat(mirror.Destinations).All(p => isConsumer != true && p == port)
        && (mirror.Output is not { } output || isConsumer != false && output == port);

    /// <summary>Removes a port from a mirror.</summary>
    /// <param name="isConsumer">True removes the port as the mirror's output, false as a mirrored port, and null as both.</param>
    public static OvsdbTransaction RemovePort(MirrorRow mirror, Guid port, bool? isConsumer) => OvsdbTransaction.Empty.With(new OvsdbOperation.Mutate(
        "Mirror", [OvsdbCondition.Row(mirror.Uuid)],
        [.. s_portColumns.Where(c => isConsumer is null || isConsumer == (c == Output)).Select(c => new OvsdbMutation(c, OvsdbMutator.Delete, port))]));

    /// <summary>Removes a mirror. Fails with <see cref="OvsdbErrorCode.TimedOut"/> if it still has a port.</summary>
    public static OvsdbTransaction RemoveEmpty(BridgeRow bridge, MirrorRow mirror) => OvsdbTransaction.Empty.With(
        new OvsdbOperation.Wait("Mirror", [OvsdbCondition.Row(mirror.Uuid)], [.. s_portColumns], UntilEqual: true,
            [s_portColumns.Aggregate(OvsdbRow.Empty, (r, c) => r.With(c, OvsdbValue.EmptySet))], TimeSpan.Zero),
        new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(bridge.Uuid)], [new("mirrors", OvsdbMutator.Delete, mirror.Uuid)]));

    public static IEnumerable<MirrorRow> ListMirrors(OpenVSwitchView view, BridgeRow bridge) => view.Mirrors.Where(m => bridge.Mirrors.Contains(m.Uuid));

    /// <summary>Whether ovs-cni may remove the mirror, regardless of whether ovs-cni or Fabric created it.</summary>
    public static bool HasOvsCniOwner(MirrorRow mirror) => mirror.ExternalIds.GetValueOrDefault(OvsCniIds.Owner) == OvsCniIds.OwnerValue;

    /// <summary>Whether this node's agent created the mirror.</summary>
    public bool IsCreatedByAgent(MirrorRow mirror) => mirror.ExternalIds.GetValueOrDefault(ExternalIds.Node) == node.Value;

    private OvsdbRow NewMirror(string name) => OvsdbRow.Empty.With("name", name).With("external_ids", OvsdbValue.TextMap(
    [
        new(ExternalIds.Node, node.Value),
        new(OvsCniIds.Owner, OvsCniIds.OwnerValue),
    ]));

    private static IEnumerable<string> ColumnsOf(PortMirrorRole role)
    {
        if (role.Ingress)
            yield return Sources;
        if (role.Egress)
            yield return Destinations;
        if (role.Output)
            yield return Output;
    }
}
