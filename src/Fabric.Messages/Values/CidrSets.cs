using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>Set operations on CIDRs.</summary>
public static class CidrSets
{
    /// <summary>The fewest CIDRs that cover a block without some of its subnets, in order.</summary>
    public static List<Cidr> Subtract(Cidr block, IEnumerable<Cidr> except)
    {
        var remaining = new List<Cidr>();
        Divide(block, RemoveNested(except).AsSpan(), remaining);
        return remaining;
    }

    /// <summary>The blocks without some addresses, which need not be in any of them.</summary>
    public static ImmutableArray<Cidr> Subtract(IEnumerable<Cidr> blocks, IEnumerable<IpAddress> except)
    {
        var sorted = except.Order().ToList();
        return [.. blocks.SelectMany(block => Subtract(block, Within(block).Select(address => new Cidr(address, address.Width))))];

        IEnumerable<IpAddress> Within(Cidr block) =>
            sorted.Skip(sorted.BinarySearch(block.Network) is var found && found < 0 ? ~found : found).TakeWhile(block.Contains);
    }

    /// <summary>Removes blocks that lie within others. After sorting, a block directly follows those that contain it.</summary>
    public static ImmutableArray<Cidr> RemoveNested(IEnumerable<Cidr> blocks)
    {
        var outermost = ImmutableArray.CreateBuilder<Cidr>();
        foreach (var block in blocks.Order())
        {
            if (outermost.Count == 0 || !outermost[^1].Contains(block))
                outermost.Add(block);
        }
        return outermost.ToImmutable();
    }

    /// <param name="except">Sorted, all within <paramref name="block"/>, none within another.</param>
    private static void Divide(Cidr block, ReadOnlySpan<Cidr> except, List<Cidr> remaining)
    {
        if (except.IsEmpty)
        {
            remaining.Add(block);
            return;
        }
        if (except[0].PrefixLength <= block.PrefixLength)
            return;
        var upper = block.Subnet(block.PrefixLength + 1, 1);
        var split = 0;
        while (split < except.Length && except[split].Network < upper.Network)
            split++;
        Divide(block.Subnet(block.PrefixLength + 1, 0), except[..split], remaining);
        Divide(upper, except[split..], remaining);
    }
}
