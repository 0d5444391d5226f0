using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the exceptions of an address set. An exception removes its addresses from each larger member that contains it.</summary>
public static class SetExceptions
{
    /// <summary>How many blocks with exceptions of one namespace and direction may contain each other. Each needs a register bit.</summary>
    public const int MaxNestedBlocks = 22;

    /// <remarks>Exceptions sort before members.</remarks>
    public static bool HasExceptions(this ImmutableSortedSet<PolicyPeer> set) => !set.IsEmpty && set.Min.IsException;

    /// <summary>The set's members, each with the exceptions that apply to it.</summary>
    public static IEnumerable<(PolicyPeer Member, ImmutableArray<Cidr> Except)> MembersWithExceptions(this ImmutableSortedSet<PolicyPeer> set)
    {
        var exceptions = set.TakeWhile(peer => peer.IsException).Select(peer => peer.Block).ToList();
        foreach (var member in set.Skip(exceptions.Count))
        {
            var found = exceptions.BinarySearch(member.Block);
            var firstSmaller = found < 0 ? ~found : found + 1;
            yield return (member, [.. exceptions.Skip(firstSmaller).TakeWhile(member.Block.Contains)]);
        }
    }

    /// <summary>Pairs each item with the number of items before it whose blocks contain its own. Blocks of the same depth are disjoint.</summary>
    public static IEnumerable<(T Item, int Depth)> ByDepth<T>(IEnumerable<T> items, Func<T, Cidr> blockOf)
    {
        var outer = new Stack<Cidr>();
        foreach (var item in items.OrderBy(blockOf))
        {
            while (outer.TryPeek(out var last) && !last.Contains(blockOf(item)))
                outer.Pop();
            yield return (item, outer.Count);
            outer.Push(blockOf(item));
        }
    }
}
