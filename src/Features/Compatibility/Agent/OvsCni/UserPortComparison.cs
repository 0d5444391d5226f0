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
    private readonly HashSet<ushort> _zones = [.. view.Bridges.Values.Select(FilterBridge.ZoneOf).OfType<ushort>()];

    public OvsdbTransaction Transaction { get; private set; } = OvsdbTransaction.Empty;

    /// <summary>The filter bridges to which <see cref="Transaction"/> assigns a conntrack zone.</summary>
    public List<string> NewFilters { get; } = [];

    /// <summary>The filter bridges that need a veth pair before <see cref="Transaction"/> is committed.</summary>
    public List<(FilterBridge Filter, bool IsUserspace)> Links { get; } = [];

    /// <summary>The problems with the port; null if there are none. A filter bridge that comes or goes with a policy is none.</summary>
    public UserPortRepair? Compare(DesiredUserPort desired)
    {
        if (!view.Bridges.TryGetValue(desired.Port.Bridge, out var bridge))
            return new UserPortRepair(desired.Attachment, [$"its bridge {desired.Port.Bridge} was missing"], $"there is no bridge {desired.Port.Bridge}");
        var filter = new FilterBridge(desired.Name);
        desired = desired with { IsFiltered = desired.IsFiltered ?? (view.Bridges.ContainsKey(filter.Name) || view.Interfaces.ContainsKey(filter.UserEnd)) };
        if (desired.IsFiltered == true && IsMirrored(desired))
            Links.Add((filter, bridge.DatapathType == "netdev"));
        if (!view.Ports.TryGetValue(desired.Name.Value, out var port))
        {
            var spec = SpecOf(desired);
            Transaction = InsertInterfaces(desired, bridge, ofPort: null, out var inserted).AssertNamed("Bridge", bridge.Name)
                .Insert("Port", spec.PortColumns.With("interfaces", inserted), out var newPort)
                .With(new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Row(bridge.Uuid)], [new("ports", OvsdbMutator.Insert, newPort)]));
            return new UserPortRepair(desired.Attachment, [$"Open vSwitch had no port {desired.Name}"], null, WasCreated: true);
        }
        var findings = ImmutableArray.CreateBuilder<string>();
        if (!bridge.Ports.Contains(port.Uuid))
            Move(port, bridge, findings);
        ComparePort(desired, port, findings);
        CompareInterfaces(desired, bridge, port, findings);
        return findings.Count == 0 ? null : new UserPortRepair(desired.Attachment, findings.ToImmutable(), null);
    }

    /// <summary>The Port, and the Interface of the device without a filter bridge.</summary>
    private PortSpec SpecOf(DesiredUserPort desired) => DeviceSpecOf(desired) with
    {
        Vlans = UserPortVlans.Of(desired.Port),
        PortExternalIds = PortIds(desired).Add(ExternalIds.Record, desired.Record()),
    };

    private static PortSpec DeviceSpecOf(DesiredUserPort desired) => new(desired.Name.Value)
    {
        Type = desired.Port.InterfaceType,
        OfPortRequest = desired.IsFiltered == true ? (int)FilterSide.Pod.Port : desired.Port.OfPortRequest,
        InterfaceExternalIds = InterfaceIds(desired),
    };

    private PortSpec UserEndSpecOf(DesiredUserPort desired) => new FilterBridge(desired.Name).UserEndSpec(IsMirrored(desired)) with
    {
        OfPortRequest = desired.Port.OfPortRequest, InterfaceExternalIds = InterfaceIds(desired),
    };

    /// <summary>Whether a mirror selects the port, be it one of ovs-cni's or the user's own.</summary>
    private bool IsMirrored(DesiredUserPort desired)
    {
        var port = view.Ports.GetValueOrDefault(desired.Name.Value)?.Uuid ?? Guid.Empty;
        return PortMirrors.ListMirrors(view, view.Bridges[desired.Port.Bridge])
            .Any(mirror => mirror.SelectsAll || mirror.Sources.Contains(port) || mirror.Destinations.Contains(port));
    }

    private void CompareInterfaces(DesiredUserPort desired, BridgeRow bridge, PortRow port, ImmutableArray<string>.Builder findings)
    {
        var filter = new FilterBridge(desired.Name);
        var device = view.Interfaces.GetValueOrDefault(desired.Name.Value);
        var userEnd = view.Interfaces.GetValueOrDefault(filter.UserEnd);
        var isDirect = device is not null && port.Interfaces.SequenceEqual([device.Uuid]) && !view.Bridges.ContainsKey(filter.Name);
        var isFiltered = filter.IsIntact(view, bridge, IsMirrored(desired));
        if (desired.IsFiltered == true ? isFiltered : isDirect)
        {
            CompareInterface(DeviceSpecOf(desired), device!, findings);
            if (isFiltered)
                CompareInterface(UserEndSpecOf(desired), userEnd!, findings);
            return;
        }
        var hasOtherLink = filter.IsIntact(view, bridge, !IsMirrored(desired));
        if (!isDirect && !isFiltered && !hasOtherLink)
            findings.Add(userEnd is null ? "its port had another interface" : $"its filter bridge {filter.Name} was missing or changed");
        Transaction = InsertInterfaces(desired, bridge, (userEnd ?? device)?.OfPort, out var inserted)
            .With(new OvsdbOperation.Update("Port", [OvsdbCondition.Row(port.Uuid)], OvsdbRow.Empty.With("interfaces", inserted)));
    }

    /// <summary>Appends the operations that recreate everything between the device and its Port. They are atomic, so no frame passes unfiltered.</summary>
    /// <param name="ofPort">The Port's number so far, which the user's flows may name. ovs-vswitchd keeps a number that it finds in the row.</param>
    /// <param name="inserted">The Interface for the Port.</param>
    private OvsdbTransaction InsertInterfaces(DesiredUserPort desired, BridgeRow bridge, long? ofPort, out OvsdbAtom inserted)
    {
        var filter = new FilterBridge(desired.Name);
        var old = view.Bridges.GetValueOrDefault(filter.Name);
        var transaction = old is null ? Transaction : Transaction.With(OpenVSwitchTransactions.RemoveBridge(old));
        if (desired.IsFiltered != true)
            return WithInterface(transaction, DeviceSpecOf(desired), ofPort, out inserted);
        if ((old is null ? null : FilterBridge.ZoneOf(old)) is not { } zone)
        {
            zone = FilterBridge.FreeZone(_zones);
            _zones.Add(zone);
            NewFilters.Add(filter.Name);
        }
        transaction = WithInterface(transaction, UserEndSpecOf(desired), ofPort, out inserted);
        transaction = WithInterface(transaction, DeviceSpecOf(desired), ofPort: null, out var device);
        return filter.Insert(transaction, device, bridge, IsMirrored(desired), zone, OwnerIds(desired));
    }

    /// <summary>Appends the insert of an Interface. An existing row is updated instead, so it keeps what others have set, such as a rate limit.</summary>
    private OvsdbTransaction WithInterface(OvsdbTransaction transaction, PortSpec spec, long? ofPort, out OvsdbAtom row)
    {
        var number = ofPort > 0 ? ofPort.Value : OvsdbValue.EmptySet;
        if (!view.Interfaces.TryGetValue(spec.Name, out var existing))
            return transaction.Insert("Interface", spec.InterfaceColumns.With("ofport", number), out row);
        row = existing.Uuid;
        var columns = OvsdbRow.Empty.With("type", spec.Type).With("options", OvsdbValue.TextMap(existing.Options.Remove("peer").SetItems(spec.Options)))
            .With("ofport", number).With("ofport_request", spec.OfPortRequest is { } requested ? requested : OvsdbValue.EmptySet);
        return transaction.With(new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(existing.Uuid)], columns));
    }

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

    private void CompareInterface(PortSpec desired, InterfaceRow device, ImmutableArray<string>.Builder findings)
    {
        var columns = OvsdbRow.Empty;
        if (device.Type != desired.Type)
        {
            findings.Add($"its interface had type '{device.Type}' instead of '{desired.Type}'");
            columns = columns.With("type", desired.Type);
        }
        if (device.OfPortRequest != desired.OfPortRequest)
        {
            findings.Add($"its interface asked for ofport {Text(device.OfPortRequest)} instead of {Text(desired.OfPortRequest)}");
            columns = columns.With("ofport_request", desired.OfPortRequest is { } number ? number : OvsdbValue.EmptySet);
        }
        if (columns.Count > 0)
            Transaction = Transaction.With(new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(device.Uuid)], columns));
        CompareIds("Interface", device.Uuid, device.ExternalIds, desired.InterfaceExternalIds, findings);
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

    private ImmutableSortedDictionary<string, string> OwnerIds(DesiredUserPort desired) => ImmutableSortedDictionary<string, string>.Empty
        .Add(ExternalIds.Node, node.Value)
        .Add(ExternalIds.Attachment, desired.Attachment.ToString());

    private ImmutableSortedDictionary<string, string> PortIds(DesiredUserPort desired) => OwnerIds(desired)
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
