using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A CIDR with smaller CIDRs excluded, written as <c>10.0.0.0/8 except 10.1.0.0/16,10.2.0.0/16</c>.</summary>
public sealed class IpBlock : IEquatable<IpBlock>
{
    private readonly string _text;
    private ImmutableSortedSet<PolicyPeer>? _peers, _listed;
    private int? _remainderCount;

    /// <param name="except">Blocks within <paramref name="cidr"/>.</param>
    public IpBlock(Cidr cidr, IEnumerable<Cidr> except)
    {
        Cidr = cidr;
        Except = CidrSets.RemoveNested(except);
        _text = Except.IsEmpty ? cidr.ToString() : $"{cidr} except {string.Join(',', Except)}";
    }

    public Cidr Cidr { get; }

    /// <summary>The excluded CIDRs, sorted, without those that are contained in others.</summary>
    public ImmutableArray<Cidr> Except { get; }

    /// <summary>The remaining addresses, as the fewest possible CIDRs.</summary>
    public ImmutableSortedSet<PolicyPeer> Peers => _peers ??= [.. CidrSets.Subtract(Cidr, Except).Select(block => new PolicyPeer(block))];

    /// <summary>The number of <see cref="Peers"/>, which may be too many to keep.</summary>
    public int RemainderCount => _remainderCount ??= CidrSets.Subtract(Cidr, Except).Count;

    /// <summary>The same addresses as one member with <see cref="SetExceptions"/>.</summary>
    public ImmutableSortedSet<PolicyPeer> Listed =>
        _listed ??= [new PolicyPeer(Cidr), .. Except.Select(except => new PolicyPeer(except) { IsException = true })];

    public bool Contains(IpAddress address)
    {
        if (!Cidr.Contains(address))
            return false;
        foreach (var except in Except)
        {
            if (except.Contains(address))
                return false;
        }
        return true;
    }

    public bool Equals(IpBlock? other) => other is not null && _text == other._text;

    public override bool Equals(object? obj) => Equals(obj as IpBlock);

    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text;
}
