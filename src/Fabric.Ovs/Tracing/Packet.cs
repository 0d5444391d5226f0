using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>
/// A packet as the flow tables see it: its headers and the metadata beside them, as values of fields. A field that it does not
/// have is zero. Immutable, compared by content.
/// </summary>
public sealed class Packet : IEquatable<Packet>
{
    private static readonly ImmutableHashSet<OxmField> MetadataFields =
    [
        OxmField.PktMark, OxmField.ConjId, OxmField.CtState, OxmField.CtZone, OxmField.CtMark, OxmField.CtLabel, OxmField.CtNwSrc,
        OxmField.CtNwDst, OxmField.CtIpv6Src, OxmField.CtIpv6Dst, OxmField.CtNwProto, OxmField.CtTpSrc, OxmField.CtTpDst,
        OxmField.Metadata, OxmField.InPort, .. OxmField.Registers,
    ];

    private readonly ImmutableDictionary<OxmField, UInt128> _values;

    private Packet(ImmutableDictionary<OxmField, UInt128> values) => _values = values;

    /// <summary>No header at all.</summary>
    public static Packet Empty { get; } = new(ImmutableDictionary<OxmField, UInt128>.Empty);

    /// <summary>The fields that are not zero, in the order in which ovs-ofctl prints them.</summary>
    public IEnumerable<KeyValuePair<OxmField, UInt128>> Fields =>
        _values.OrderBy(pair => pair.Key.Matchable ? pair.Key.MatchOrder : int.MaxValue)
            .ThenBy(pair => pair.Key.Name, StringComparer.Ordinal);

    private bool IsIp => this[OxmField.EthType] == 0x0800 || this[OxmField.EthType] == 0x86dd;

    /// <summary>The value of a field. The bits of a register can be read under each of its names.</summary>
    public UInt128 this[OxmField field]
    {
        get
        {
            if (field.Matchable || FieldAliases.PartsOf(field) is not { } parts)
                return field == OxmField.InPort16 ? new OfPort((uint)this[OxmField.InPort]).ToUInt16() : _values.GetValueOrDefault(field);
            return parts.Aggregate(UInt128.Zero, (value, part) => value | this[part.Part] << part.Offset);
        }
    }

    /// <summary>The value of some bits of a field.</summary>
    public UInt128 this[Subfield subfield] => this[subfield.Field] >> subfield.Offset & MaskOf(subfield);

    /// <summary>
    /// Creates a packet from the values of a match: <c>Packet.From(Match.Any.InPort(11).Tcp().NwSrc(address))</c>. An IP packet's
    /// TTL defaults to 64.
    /// </summary>
    public static Packet From(Match match)
    {
        ArgumentNullException.ThrowIfNull(match);
        var packet = match.Fields.Aggregate(Empty, (packet, field) => packet.With(field.Field, field.Value));
        return packet.IsIp && match.Find(OxmField.NwTtl) is null ? packet.With(OxmField.NwTtl, 64) : packet;
    }

    /// <summary>Returns a copy with the field set to the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit.</exception>
    public Packet With(OxmField field, UInt128 value)
    {
        ArgumentNullException.ThrowIfNull(field);
        if ((value & ~field.FullMask) != 0) throw new ArgumentException($"{value:x} does not fit into {field}", nameof(value));
        if (field == OxmField.InPort16) return With(OxmField.InPort, OfPort.FromUInt16((ushort)value).Value);
        if (FieldAliases.PartsOf(field) is { } parts)
            return parts.Aggregate(this, (packet, part) => packet.With(part.Part, value >> part.Offset & part.Part.FullMask.ToNumber()));
        return new Packet(value == 0 ? _values.Remove(field) : _values.SetItem(field, value));
    }

    /// <summary>Returns a copy with the subfield set to the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit.</exception>
    public Packet With(Subfield subfield, UInt128 value)
    {
        var mask = MaskOf(subfield);
        if ((value & ~mask) != 0) throw new ArgumentException($"{value:x} does not fit into {subfield}", nameof(value));
        return With(subfield.Field, this[subfield.Field] & ~(mask << subfield.Offset) | value << subfield.Offset);
    }

    /// <summary>
    /// The packet as another host sees it: with its headers and those of its tunnel, but without registers, connection state and ingress port.
    /// </summary>
    public Packet OnTheWire() => new(_values.RemoveRange(MetadataFields));

    /// <summary>The fields in which another packet differs from this one.</summary>
    public IEnumerable<FieldChange> ChangesTo(Packet other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return new Packet(other._values.AddRange(_values.Where(pair => !other._values.ContainsKey(pair.Key)))).Fields
            .Select(pair => new FieldChange(pair.Key, this[pair.Key], other[pair.Key]))
            .Where(change => change.Before != change.After);
    }

    /// <inheritdoc/>
    public bool Equals(Packet? other) =>
        other is not null && _values.Count == other._values.Count
        && _values.All(pair => other._values.GetValueOrDefault(pair.Key) == pair.Value);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Packet);

    /// <inheritdoc/>
    public override int GetHashCode() => _values.Aggregate(0, (hash, pair) => hash ^ HashCode.Combine(pair.Key.OxmId, pair.Value));

    /// <summary>Its fields in the notation of a match.</summary>
    public override string ToString()
    {
        var fields = Fields.ToLookup(pair => pair.Key.Matchable);
        var match = fields[true].Aggregate(Match.Any, (match, pair) => match.With(pair.Key, pair.Value));
        return string.Join(',', [match.ToString(), .. fields[false].Select(pair => $"{pair.Key}={pair.Key.TextOf(pair.Value)}")]);
    }

    private static UInt128 MaskOf(Subfield subfield) => subfield.Bits == 128 ? UInt128.MaxValue : (UInt128.One << subfield.Bits) - 1;
}
