using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using OfPort = Fabric.Messages.OfPort;

namespace Fabric.Datapath.Drivers;

/// <summary>Keeps Fabric's ports by name, from the changes of OVSDB's Interface rows. Only changed rows are read.</summary>
internal sealed class SwitchPorts(string owner)
{
    private const string Table = "Interface";

    /// <summary>What Open vSwitch reports for a session that never failed.</summary>
    private const string NoDiagnostic = "No Diagnostic";

    private readonly Dictionary<Guid, string> _foreignNames = [];

    public ImmutableSortedDictionary<InterfaceName, SwitchPort> ByName { get; private set; } =
        ImmutableSortedDictionary<InterfaceName, SwitchPort>.Empty;

    public ImmutableSortedDictionary<NodeName, BfdStatus> BfdSessions { get; private set; } = ImmutableSortedDictionary<NodeName, BfdStatus>.Empty;

    /// <summary>Whether a foreign port or interface on any bridge has this name.</summary>
    public bool IsTaken(InterfaceName name) => _foreignNames.ContainsValue(name.Value);

    public void Reset(OvsdbSnapshot snapshot)
    {
        ByName = ImmutableSortedDictionary<InterfaceName, SwitchPort>.Empty;
        BfdSessions = ImmutableSortedDictionary<NodeName, BfdStatus>.Empty;
        _foreignNames.Clear();
        foreach (var (uuid, row) in snapshot["Port"])
            TrackForeign(uuid, row);
        foreach (var (uuid, row) in snapshot[Table])
        {
            TrackForeign(uuid, row);
            Add(uuid, row);
        }
    }

    public void Apply(ImmutableArray<OvsdbRowChange> changes)
    {
        foreach (var change in changes.Where(c => c.Table is Table or "Port"))
        {
            TrackForeign(change.Uuid, change.After);
            if (change.Table != Table)
                continue;
            if (change.After is { } after)
                Add(change.Uuid, after);
            else if (change.Before is { } before && NameOf(before) is { } name
                && ByName.TryGetValue(name, out var existing) && existing.InterfaceUuid == change.Uuid.ToString())
                Remove(name, before);
        }
    }

    private bool IsOurs(OvsdbRow row) => row["external_ids"][ExternalIds.Owner]?.AsString() == owner;

    private void TrackForeign(Guid uuid, OvsdbRow? row)
    {
        if (row is null || IsOurs(row))
            _foreignNames.Remove(uuid);
        else
            _foreignNames[uuid] = row["name"].Text ?? "";
    }

    private void Add(Guid uuid, OvsdbRow row)
    {
        if (NameOf(row) is not { } name || !IsOurs(row))
            return;
        AttachmentId? attachment = AttachmentId.TryParse(
            row["external_ids"][ExternalIds.Attachment]?.AsString(), CultureInfo.InvariantCulture, out var id) ? id : null;
        OfPort? ofPort = row["ofport"].Number is >= OfPort.Min and <= OfPort.Max and var number ? new OfPort((ushort)number) : null;
        var error = row["error"].Text is { Length: > 0 } text ? text : null;
        if (error is null && row["ofport"].Number == -1)
            error = "Open vSwitch could not open the device";
        ByName = ByName.SetItem(name, new SwitchPort(name, attachment, ofPort, error, uuid.ToString()));
        if (PeerOf(row) is { } peer)
        {
            var diagnostic = row["bfd_status"]["diagnostic"]?.AsString();
            BfdSessions = BfdSessions.SetItem(peer, new BfdStatus(
                peer, row["bfd_status"]["state"]?.AsString(), diagnostic == NoDiagnostic ? null : diagnostic));
        }
    }

    private void Remove(InterfaceName name, OvsdbRow row)
    {
        ByName = ByName.Remove(name);
        if (PeerOf(row) is { } peer)
            BfdSessions = BfdSessions.Remove(peer);
    }

    private static NodeName? PeerOf(OvsdbRow row) =>
        NodeName.TryParse(row["external_ids"][ExternalIds.Peer]?.AsString(), CultureInfo.InvariantCulture, out var peer) ? peer : null;

    private static InterfaceName? NameOf(OvsdbRow row) =>
        InterfaceName.TryParse(row["name"].Text, CultureInfo.InvariantCulture, out var name) ? name : null;
}
