namespace Fabric.Entities;

/// <summary>
/// A flow's cookie, which identifies its owner and purpose. Bits 60–63 are Fabric's mark (0xf), 56–59 the <see cref="FlowKind"/>, and 48–55 are
/// reserved as 0. Bits 0–47 are the id of the owner, the entity that caused the flow; 0 means no recorded owner.
/// </summary>
public readonly record struct Cookie
{
    /// <summary>The largest owner id: 48 bits.</summary>
    public const ulong MaxOwnerId = (1UL << 48) - 1;

    private const ulong Mark = 0xfUL << 60;

    /// <exception cref="ArgumentOutOfRangeException">The id has more than 48 bits.</exception>
    public Cookie(FlowKind kind, ulong ownerId)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ownerId, MaxOwnerId);
        ArgumentOutOfRangeException.ThrowIfGreaterThan((byte)kind, (byte)15);
        Value = Mark | (ulong)kind << 56 | ownerId;
    }

    private Cookie(ulong value) => Value = value;

    public ulong Value { get; }

    public FlowKind Kind => (FlowKind)(Value >> 56 & 0xf);

    public ulong OwnerId => Value & MaxOwnerId;

    /// <summary>
    /// Reads a cookie found on the bridge; false when it does not carry Fabric's mark or uses reserved bits.
    /// </summary>
    public static bool TryRead(ulong value, out Cookie cookie)
    {
        cookie = new Cookie(value);
        return value >> 60 == 0xf && (value >> 48 & 0xff) == 0;
    }

    /// <summary>Whether the cookie marks a flow that a feature programs directly, outside the reconciled set of desired flows.</summary>
    public static bool IsUnplanned(ulong value) => TryRead(value, out var cookie) && cookie.Kind == FlowKind.Unplanned;

    /// <summary>As ovs-ofctl writes it.</summary>
    public override string ToString() => $"0x{Value:x}";
}
