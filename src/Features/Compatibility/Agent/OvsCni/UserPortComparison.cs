using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>Compares the desired ports with the rows of a database, and builds a transaction that corrects the differences.</summary>
internal sealed class UserPortComparison(OpenVSwitchView view, NodeName node)
{
    public OvsdbTransaction Transaction { get; private set; } = OvsdbTransaction.Empty;

    /// <summary>The problems with the port; null if there are none.</summary>
    public UserPortRepair? Compare(WantedUserPort wanted)
    {
        if (!view.Bridges.TryGetValue(wanted.Port.Bridge, out var bridge))
            return new UserPortRepair(wanted.Attachment, [$"its bridge {wanted.Port.Bridge} was missing"], $"there is no bridge {wanted.Port.Bridge}");
        if (!view.Ports.TryGetValue(wanted.Name.Value, out var port) || !view.Interfaces.TryGetValue(wanted.Name.Value, out var device))
        {
            Transaction = Transaction.WithPorts(bridge.Name, [SpecOf(wanted)]);
            return new UserPortRepair(wanted.Attachment, [$"Open vSwitch had no port {wanted.Name}"], null, IsMade: true);
        }
        var findings = ImmutableArray.CreateBuilder<string>();
        if (!bridge.Ports.Contains(port.Uuid))
            Move(port, bridge, findings);
        ComparePort(wanted, port, findings);
        CompareInterface(wanted, device, findings);
        return findings.Count == 0 ? null : new UserPortRepair(wanted.Attachment, findings.ToImmutable(), null);
    }

    /// <summary>The spec from which the port is created.</summary>
    public PortSpec SpecOf(WantedUserPort wanted) => new(wanted.Name.Value)
    {
        Type = wanted.Port.InterfaceType,
        OfPortRequest = wanted.Port.OfPortRequest,
        Vlans = UserPortShape.VlansOf(wanted.Port),
        PortExternalIds = PortIds(wanted).Add(ExternalIds.Record, wanted.Record()),
        InterfaceExternalIds = InterfaceIds(wanted),
    };

    private void Move(PortRow port, BridgeRow bridge, ImmutableArray<string>.Builder findings)
    {
        var other = view.Bridges.Values.First(b => b.Ports.Contains(port.Uuid));
        findings.Add($"its port was on bridge {other.Name}");
        Transaction = Transaction.With(
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(other.Uuid)], [new("ports", OvsdbMutator.Delete, port.Uuid)]),
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(bridge.Uuid)], [new("ports", OvsdbMutator.Insert, port.Uuid)]));
    }

    private void ComparePort(WantedUserPort wanted, PortRow port, ImmutableArray<string>.Builder findings)
    {
        var vlans = UserPortShape.VlansOf(wanted.Port);
        if (port.Vlans != vlans)
        {
            findings.Add($"its port had {UserPortShape.Words(port.Vlans)} instead of {UserPortShape.Words(vlans)}");
            Transaction = Transaction.With(new OvsdbOperation.Update("Port", [OvsdbCondition.Row(port.Uuid)], vlans.ToRow()));
        }
        // Another version may have written the record, so only a missing record counts as a difference.
        var ids = port.ExternalIds.ContainsKey(ExternalIds.Record) ? PortIds(wanted) : PortIds(wanted).Add(ExternalIds.Record, wanted.Record());
        CompareIds("Port", port.Uuid, port.ExternalIds, ids, findings);
    }

    private void CompareInterface(WantedUserPort wanted, InterfaceRow device, ImmutableArray<string>.Builder findings)
    {
        var columns = OvsdbRow.Empty;
        if (device.Type != wanted.Port.InterfaceType)
        {
            findings.Add($"its interface had type '{device.Type}' instead of '{wanted.Port.InterfaceType}'");
            columns = columns.With("type", wanted.Port.InterfaceType);
        }
        if (device.OfPortRequest != wanted.Port.OfPortRequest)
        {
            findings.Add($"its interface asked for ofport {Text(device.OfPortRequest)} instead of {Text(wanted.Port.OfPortRequest)}");
            columns = columns.With("ofport_request", wanted.Port.OfPortRequest is { } number ? number : OvsdbValue.EmptySet);
        }
        if (columns.Count > 0)
            Transaction = Transaction.With(new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(device.Uuid)], columns));
        CompareIds("Interface", device.Uuid, device.ExternalIds, InterfaceIds(wanted), findings);
    }

    private void CompareIds(string table, Guid row, ImmutableSortedDictionary<string, string> actual, ImmutableSortedDictionary<string, string> wanted,
        ImmutableArray<string>.Builder findings)
    {
        var missing = wanted.Where(pair => !actual.Contains(pair)).ToArray();
        if (missing.Length == 0)
            return;
        findings.Add($"its {table.ToLowerInvariant()} lacked external_ids {string.Join(", ", missing.Select(m => m.Key))}");
        Transaction = Transaction.With(new OvsdbOperation.Mutate(
            table, [OvsdbCondition.Row(row)], [.. OvsdbMutation.SetPairs("external_ids", OvsdbValue.TextMap(missing))]));
    }

    private ImmutableSortedDictionary<string, string> PortIds(WantedUserPort wanted) => ImmutableSortedDictionary<string, string>.Empty
        .Add(ExternalIds.Node, node.Value)
        .Add(ExternalIds.Attachment, wanted.Attachment.ToString())
        .Add(OvsCniIds.Owner, OvsCniIds.OwnerValue)
        .Add(OvsCniIds.Sandbox, wanted.Sandbox)
        .Add(OvsCniIds.Interface, wanted.Attachment.IfName.Value)
        .Add(OvsCniIds.PodUid, wanted.Port.PodUid);

    /// <summary>Identical to ovs-cni's, because its users compare the whole column.</summary>
    private static ImmutableSortedDictionary<string, string> InterfaceIds(WantedUserPort wanted) => wanted.Port.LogicalPort is { } port
        ? ImmutableSortedDictionary<string, string>.Empty.Add(OvsCniIds.LogicalPort, port)
        : ImmutableSortedDictionary<string, string>.Empty;

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "none";
}
