using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>A group as the switch describes it (ofp_group_desc; OpenFlow 1.5.1, 7.3.5.9).</summary>
public sealed record GroupDescription(uint Id, GroupType Type, ImmutableArray<GroupBucket> Buckets)
{
    /// <summary>How a select group chooses its bucket; null: by the switch's default.</summary>
    public GroupSelection? Selection { get; init; }

    /// <summary>The line of <c>ovs-ofctl --no-names dump-groups</c>.</summary>
    public override string ToString()
    {
        var s = new StringBuilder();
        s.Append(CultureInfo.InvariantCulture, $"group_id={Id},type={TypeName}");
        if (Selection is not null)
            s.Append(',').Append(Selection);
        foreach (var bucket in Buckets)
            bucket.AppendTo(s, Type);
        return s.ToString();
    }

    /// <summary>Whether type, number, selection and buckets are the same.</summary>
    public bool Equals(GroupDescription? other) =>
        other is not null && (Id, Type, Selection) == (other.Id, other.Type, other.Selection) && Buckets.AsSpan().SequenceEqual(other.Buckets.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Id, Type, Buckets.Length);

    private string TypeName => Type switch
    {
        GroupType.All => "all",
        GroupType.Select => "select",
        GroupType.Indirect => "indirect",
        GroupType.FastFailover => "ff",
        _ => ((byte)Type).ToString(CultureInfo.InvariantCulture),
    };
}

/// <summary>How a group chooses among its buckets (OpenFlow 1.5.1, 7.3.4.4).</summary>
public enum GroupType : byte
{
    /// <summary>Each bucket gets a copy of the packet.</summary>
    All = 0,

    /// <summary>One bucket, chosen by the switch.</summary>
    Select = 1,

    /// <summary>The group has exactly one bucket.</summary>
    Indirect = 2,

    /// <summary>The first bucket whose watched port or group is live.</summary>
    FastFailover = 3,
}

/// <summary>A bucket of a group.</summary>
/// <param name="Weight">The relative weight in a <see cref="GroupType.Select"/> group, 0–65535. It defaults to 0 in other types.</param>
/// <param name="WatchPort">The port whose liveness decides whether it is used, or null.</param>
/// <param name="WatchGroup">The group whose liveness decides, or null.</param>
public sealed record GroupBucket(uint Id, ushort Weight, OfPort? WatchPort, uint? WatchGroup, ActionList Actions)
{
    /// <summary>ofp_bucket with its properties (OpenFlow 1.5.1, 7.2.3).</summary>
    internal void WriteTo(WireWriter w)
    {
        var start = w.Length;
        w.Zero(4);
        w.U32(Id);
        foreach (var action in Actions) action.WriteTo(w);
        w.SetU16(start + 2, w.Length - start - 8);
        if (Weight != 0) WriteProperty(w, 0, (uint)Weight << 16);
        if (WatchPort is { } port) WriteProperty(w, 1, port.Value);
        if (WatchGroup is { } group) WriteProperty(w, 2, group);
        w.SetU16(start, w.Length - start);
    }

    private static void WriteProperty(WireWriter w, ushort type, uint value)
    {
        w.U16(type);
        w.U16(8);
        w.U32(value);
    }

    internal void AppendTo(StringBuilder s, GroupType type)
    {
        s.Append(CultureInfo.InvariantCulture, $",bucket=bucket_id:{Id},");
        if (Weight != (type == GroupType.Select ? 1 : 0))
            s.Append(CultureInfo.InvariantCulture, $"weight:{Weight},");
        if (WatchPort is { } port)
            s.Append(CultureInfo.InvariantCulture, $"watch_port:{port.Value},");
        if (WatchGroup is { } group)
            s.Append(CultureInfo.InvariantCulture, $"watch_group:{group},");
        s.Append("actions=");
        Actions.AppendTo(s, 0);
    }
}
