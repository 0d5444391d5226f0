using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>How a select group chooses its bucket: an extension of Open vSwitch (ovs-ofctl(8), <c>selection_method</c>).</summary>
public sealed record GroupSelection
{
    private const ushort ExperimenterProperty = 0xffff;
    private const uint Netronome = 0x154d, SelectionMethod = 1;
    private const int MethodBytes = 16;

    private GroupSelection(string method, ulong parameter, ImmutableArray<OxmField> fields) => (Method, Parameter, Fields) = (method, parameter, fields);

    /// <summary>The datapath chooses by a hash of addresses, protocol and ports, and needs no flow for each connection.</summary>
    public static GroupSelection DatapathHash { get; } = new("dp_hash", 0, []);

    /// <summary><c>hash</c> or <c>dp_hash</c>.</summary>
    public string Method { get; }

    /// <summary>The basis of the hash. For <c>dp_hash</c>, the upper 32 bits choose the algorithm.</summary>
    public ulong Parameter { get; }

    /// <summary>The fields that <c>hash</c> covers. A mask on one of them is not kept.</summary>
    public ImmutableArray<OxmField> Fields { get; }

    /// <summary>Packets that agree in these fields get the same bucket, for as long as the group has a bucket with that id.</summary>
    /// <param name="basis">The hash seed. Groups with different seeds choose independently.</param>
    /// <param name="fields">In the order of ovs-fields(7), in which the switch reports them.</param>
    public static GroupSelection Hash(ulong basis, params ImmutableArray<OxmField> fields) => new("hash", basis, fields);

    /// <summary>Whether method, parameter and fields are the same.</summary>
    public bool Equals(GroupSelection? other) =>
        other is not null && (Method, Parameter) == (other.Method, other.Parameter) && Fields.SequenceEqual(other.Fields);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Method, Parameter, Fields.Length);

    /// <summary>As <c>ovs-ofctl dump-groups</c> prints it.</summary>
    public override string ToString() => $"selection_method={Method}"
        + (Parameter == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $",selection_method_param={Parameter}"))
        + Fields switch { [] => "", [var only] => $",fields={only.Name}", _ => $",fields({string.Join(',', Fields.Select(f => f.Name))})" };

    /// <summary>ntr_group_prop_selection_method (openflow/netronome-ext.h).</summary>
    internal void WriteTo(WireWriter w)
    {
        var start = w.Length;
        w.U16(ExperimenterProperty);
        w.U16(0);
        w.U32(Netronome);
        w.U32(SelectionMethod);
        w.Zero(4);
        w.Bytes(Encoding.ASCII.GetBytes(Method));
        w.Zero(MethodBytes - Method.Length);
        w.U64(Parameter);
        // The value of each entry is the mask of the bits to hash.
        foreach (var field in Fields) w.Oxm(field, field.FullMask, field.FullMask);
        w.SetU16(start + 2, w.Length - start);
        w.PadTo8(start);
    }

    /// <summary>The selection among a group's properties; null if there is none.</summary>
    internal static GroupSelection? Read(ReadOnlySpan<byte> properties)
    {
        while (properties.Length >= 4)
        {
            var header = new WireReader(properties);
            var (type, length) = (header.U16(), header.U16());
            if (length < 4 || length > properties.Length)
                throw OpenFlowException.Malformed($"group property of length {length}");
            var r = new WireReader(properties[4..length]);
            if (type == ExperimenterProperty && r.U32() == Netronome && r.U32() == SelectionMethod)
            {
                r.Skip(4);
                return new GroupSelection(Encoding.ASCII.GetString(r.Take(MethodBytes)).TrimEnd('\0'), r.U64(), ReadFields(ref r));
            }
            properties = properties[Math.Min((length + 7) & ~7, properties.Length)..];
        }
        return null;
    }

    private static ImmutableArray<OxmField> ReadFields(ref WireReader r)
    {
        var fields = ImmutableArray.CreateBuilder<OxmField>();
        while (r.Remaining >= 4)
        {
            var header = r.U32();
            r.Skip((int)(header & 0xff));
            if (OxmRegistry.Find(header) is { } field) fields.Add(field);
        }
        return fields.ToImmutable();
    }
}
