using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>Compares the desired ports on user-managed bridges with their OVSDB rows, and builds a transaction that corrects the differences.</summary>
internal sealed class UserPortComparison(OpenVSwitchView view, NodeName node)
{
    public OvsdbTransaction Transaction { get; private set; } = OvsdbTransaction.Empty;

    /// <summary>The problems with the port; null if there are none.</summary>
    public UserPortRepair? Compare(DesiredUserPort desired)
    {
        if (!view.Bridges.TryGetValue(desired.Port.Bridge, out var bridge))
            return new UserPortRepair(desired.Attachment, [$"its bridge {desired.Port.Bridge} was missing"], $"there is no bridge {desired.Port.Bridge}");
        if (!view.Ports.TryGetValue(desired.Name.Value, out var port) || !view.Interfaces.TryGetValue(desired.Name.Value, out var device))
        {
            Transaction = Transaction.WithPorts(bridge.Name, [SpecOf(desired)]);
            return new UserPortRepair(desired.Attachment, [$"Open vSwitch had no port {desired.Name}"], null, WasCreated: true);
        }
        var findings = ImmutableArray.CreateBuilder<string>();
        if (!bridge.Ports.Contains(port.Uuid))
            Move(port, bridge, findings);
        ComparePort(desired, port, findings);
        CompareInterface(desired, device, findings);
        return findings.Count == 0 ? null : new UserPortRepair(desired.Attachment, findings.ToImmutable(), null);
    }

    /// <summary>The spec from which the port is created.</summary>
    public PortSpec SpecOf(DesiredUserPort desired) => new(desired.Name.Value)
    {
        Type = desired.Port.InterfaceType,
        OfPortRequest = desired.Port.OfPortRequest,
        Vlans = UserPortVlans.Of(desired.Port),
        PortExternalIds = PortIds(desired).Add(ExternalIds.Record, desired.Record()),
        InterfaceExternalIds = InterfaceIds(desired),
    };

    private void Move(PortRow port, BridgeRow bridge, ImmutableArray<string>.Builder findings)
    {
        var other = view.Bridges.Values.First(b => b.Ports.Contains(port.Uuid));
        findings.Add($"its port was on bridge {other.Name}");
        Transaction = Transaction.With(
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(other.Uuid)], [new("ports", OvsdbMutator.Delete, port.Uuid)]),
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(bridge.Uuid)], [new("ports", OvsdbMutator.Insert, port.Uuid)]));
    }

    private void ComparePort(DesiredUserPort desired, PortRow port, ImmutableArray<string>.Builder findings)
    {
        var vlans = UserPortVlans.Of(desired.Port);
        if (port.Vlans != vlans)
        {
            findings.Add($"its port had {UserPortVlans.Format(port.Vlans)} instead of {UserPortVlans.Format(vlans)}");
            Transaction = Transaction.With(new OvsdbOperation.Update("Port", [OvsdbCondition.Row(port.Uuid)], vlans.ToRow()));
        }
        // Another version may have written the record (the attachment as JSON), so only a missing record counts as a difference.
        var ids = port.ExternalIds.ContainsKey(ExternalIds.Record) ? PortIds(desired) : PortIds(desired).Add(ExternalIds.Record, desired.Record());
        CompareIds("Port", port.Uuid, port.ExternalIds, ids, findings);
    }

    private void CompareInterface(DesiredUserPort desired, InterfaceRow device, ImmutableArray<string>.Builder findings)
    {
        var columns = OvsdbRow.Empty;
        if (device.Type != desired.Port.InterfaceType)
        {
            findings.Add($"its interface had type '{device.Type}' instead of '{desired.Port.InterfaceType}'");
            columns = columns.With("type", desired.Port.InterfaceType);
        }
        if (device.OfPortRequest != desired.Port.OfPortRequest)
        {
            findings.Add($"its interface asked for ofport {Text(device.OfPortRequest)} instead of {Text(desired.Port.OfPortRequest)}");
            columns = columns.With("ofport_request", desired.Port.OfPortRequest is { } number ? number : OvsdbValue.EmptySet);
        }
        if (columns.Count > 0)
            Transaction = Transaction.With(new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(device.Uuid)], columns));
        CompareIds("Interface", device.Uuid, device.ExternalIds, InterfaceIds(desired), findings);
    }

    private void CompareIds(string table, Guid row, ImmutableSortedDictionary<string, string> actual, ImmutableSortedDictionary<string, string> desired,
        ImmutableArray<string>.Builder findings)
    {
        var missing = desired.Where(pair => !actual.Contains(pair)).ToArray();
        if (missing.Length == 0)
            return;
        findings.Add($"its {table.ToLowerInvariant()} lacked external_ids {string.Join(", ", missing.Select(m => m.Key))}");
        Transaction = Transaction.With(new OvsdbOperation.Mutate(
            table, [OvsdbCondition.Row(row)], [.. OvsdbMutation.SetPairs("external_ids", OvsdbValue.TextMap(missing))]));
    }

    private ImmutableSortedDictionary<string, string> PortIds(DesiredUserPort desired) => ImmutableSortedDictionary<string, string>.Empty
        .Add(ExternalIds.Node, node.Value)
        .Add(ExternalIds.Attachment, desired.Attachment.ToString())
        .Add(OvsCniIds.Owner, OvsCniIds.OwnerValue)
        .Add(OvsCniIds.Sandbox, desired.Sandbox)
        .Add(OvsCniIds.Interface, desired.Attachment.IfName.Value)
        .Add(OvsCniIds.PodUid, desired.Port.PodUid);

    /// <summary>The Interface's external_ids. They are identical to ovs-cni's, because its users compare the whole column.</summary>
    private static ImmutableSortedDictionary<string, string> InterfaceIds(DesiredUserPort desired) => desired.Port.LogicalPort is { } port
        ? ImmutableSortedDictionary<string, string>.Empty.Add(OvsCniIds.LogicalPort, port)
        : ImmutableSortedDictionary<string, string>.Empty;

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "none";
}
