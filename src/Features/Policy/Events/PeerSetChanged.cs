using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A change of a set of addresses that rules name.</summary>
/// <param name="Set">The set's name, which describes its members: <c>pods app=web in namespace shop</c>, <c>10.0.0.0/8 except 10.1.0.0/16</c>.</param>
public sealed record PeerSetChanged([property: Redact(Sensitive.Selector)] string Set, ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed)
{
    /// <summary>Compares all members.</summary>
    public static PeerSetChanged Between(string name, ImmutableSortedSet<PolicyPeer> old, ImmutableSortedSet<PolicyPeer> @new)
    {
        var added = ImmutableArray.CreateBuilder<PolicyPeer>();
        var removed = ImmutableArray.CreateBuilder<PolicyPeer>();
        using var before = old.GetEnumerator();
        using var after = @new.GetEnumerator();
        var (hasBefore, hasAfter) = (before.MoveNext(), after.MoveNext());
        while (hasBefore || hasAfter)
        {
            var order = !hasBefore ? 1 : !hasAfter ? -1 : before.Current.CompareTo(after.Current);
            if (order < 0)
                removed.Add(before.Current);
            if (order > 0)
                added.Add(after.Current);
            if (order <= 0)
                hasBefore = before.MoveNext();
            if (order >= 0)
                hasAfter = after.MoveNext();
        }
        return new PeerSetChanged(name, added.ToImmutable(), removed.ToImmutable());
    }
}
