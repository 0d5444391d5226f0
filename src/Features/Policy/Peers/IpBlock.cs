using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A block of addresses without some smaller ones, written as <c>10.0.0.0/8 except 10.1.0.0/16,10.2.0.0/16</c>.</summary>
public sealed class IpBlock : IEquatable<IpBlock>
{
    private readonly string _text;
    private ImmutableSortedSet<PolicyPeer>? _peers;

    /// <param name="except">Blocks within <paramref name="cidr"/>.</param>
    public IpBlock(Cidr cidr, IEnumerable<Cidr> except)
    {
        Cidr = cidr;
        Except = Widest(except);
        _text = Except.IsEmpty ? cidr.ToString() : $"{cidr} except {string.Join(',', Except)}";
    }

    public Cidr Cidr { get; }

    /// <summary>Without those that lie within others, in order.</summary>
    public ImmutableArray<Cidr> Except { get; }

    /// <summary>What is left, as the fewest blocks.</summary>
    public ImmutableSortedSet<PolicyPeer> Peers
    {
        get
        {
            if (_peers is null)
            {
                var left = ImmutableSortedSet.CreateBuilder<PolicyPeer>();
                Divide(Cidr, Except.AsSpan(), left);
                _peers = left.ToImmutable();
            }
            return _peers;
        }
    }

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

    /// <summary>Sorted blocks stand directly behind those that contain them.</summary>
    private static ImmutableArray<Cidr> Widest(IEnumerable<Cidr> blocks)
    {
        var widest = ImmutableArray.CreateBuilder<Cidr>();
        foreach (var block in blocks.Order())
        {
            if (widest.Count == 0 || !widest[^1].Contains(block))
                widest.Add(block);
        }
        return widest.ToImmutable();
    }

    /// <param name="except">Sorted, all within <paramref name="block"/>, none within another.</param>
    private static void Divide(Cidr block, ReadOnlySpan<Cidr> except, ImmutableSortedSet<PolicyPeer>.Builder left)
    {
        if (except.IsEmpty)
        {
            left.Add(new PolicyPeer(block));
            return;
        }
        if (except[0].PrefixLength <= block.PrefixLength)
            return;
        var upper = block.Subnet(block.PrefixLength + 1, 1);
        var split = 0;
        while (split < except.Length && except[split].Network < upper.Network)
            split++;
        Divide(block.Subnet(block.PrefixLength + 1, 0), except[..split], left);
        Divide(upper, except[split..], left);
    }
}
