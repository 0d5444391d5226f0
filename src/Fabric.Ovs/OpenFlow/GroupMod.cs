using System.Collections.Immutable;

namespace Fabric.Ovs.OpenFlow;

/// <summary>One change to the groups.</summary>
/// <param name="Command">What to do.</param>
/// <param name="Group">The group; for a deletion only its number counts.</param>
/// <remarks>A flow may refer only to an existing group, and is deleted with it. In a bundle, groups must precede the flows that refer to them.</remarks>
public sealed record GroupMod(GroupModCommand Command, GroupDescription Group) : BridgeChange
{
    /// <summary>Adds a group, or replaces the group with the same id.</summary>
    public static GroupMod Set(GroupDescription group) => new(GroupModCommand.Set, group);

    /// <summary>Deletes a group and the flows that refer to it. A missing group is not an error.</summary>
    public static GroupMod Delete(uint id) => new(GroupModCommand.Delete, new GroupDescription(id, GroupType.All, ImmutableArray<GroupBucket>.Empty));

    /// <summary>The command and the group, for messages.</summary>
    public override string ToString() => Command == GroupModCommand.Delete ? $"delete group_id={Group.Id}" : $"{Command.ToString().ToLowerInvariant()} {Group}";

    internal override bool IsDeletion => Command == GroupModCommand.Delete;

    /// <summary>The encoded size of the group's buckets and properties, in bytes.</summary>
    internal int MeasureBuckets()
    {
        using var w = new WireWriter();
        foreach (var bucket in Group.Buckets) bucket.WriteTo(w);
        Group.Selection?.WriteTo(w);
        return w.Length;
    }

    internal override void WriteTo(WireWriter w, uint xid) => MessageWriter.GroupMod(w, this, xid);
}

/// <summary>What a group_mod does (OpenFlow 1.5.1, 7.3.4.3).</summary>
public enum GroupModCommand : ushort
{
    /// <summary>Add a group, which must not exist.</summary>
    Add = 0,

    /// <summary>Change a group, which must exist.</summary>
    Modify = 1,

    /// <summary>Delete a group, if it exists.</summary>
    Delete = 2,

    /// <summary>Add a group or change it, whichever is needed: Open vSwitch's own command (OFPGC11_ADD_OR_MOD; 2.6 and later).</summary>
    Set = 0x8000,
}
