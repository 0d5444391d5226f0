using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Policy.Agent;

/// <summary>The addresses that a policy selector matches, with their changes as a linked list of steps. Each is computed once for all readers.</summary>
/// <remarks>Each reader references the last step that it sent, and unreferenced steps are garbage-collected. Lives on the event loop.</remarks>
internal sealed class PeerSetHistory(ImmutableSortedSet<PolicyPeer> members)
{
    /// <summary>The newest step.</summary>
    public Step Last { get; private set; } = new(members, [], [], null);

    /// <returns>Whether the members changed.</returns>
    public bool Update(ImmutableSortedSet<PolicyPeer> current, string? reason)
    {
        if (ReferenceEquals(Last.Members, current))
            return false;
        var (added, removed) = Difference(Last.Members, current);
        if (added.IsEmpty && removed.IsEmpty)
            return false;
        Last = Last.Next = new Step(current, added, removed, reason);
        return true;
    }

    /// <summary>A digest that is the same for equal sets on all agents.</summary>
    public static string DigestOf(ImmutableSortedSet<PolicyPeer> members)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> number = stackalloc byte[4];
        foreach (var member in members)
        {
            var text = Encoding.ASCII.GetBytes(member.ToString());
            BinaryPrimitives.WriteInt32LittleEndian(number, text.Length);
            hash.AppendData(number);
            hash.AppendData(text);
        }
        return Convert.ToHexStringLower(hash.GetHashAndReset().AsSpan(0, 12));
    }

    private static (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed) Difference(
        ImmutableSortedSet<PolicyPeer> old, ImmutableSortedSet<PolicyPeer> current)
    {
        var (added, removed) = (ImmutableArray.CreateBuilder<PolicyPeer>(), ImmutableArray.CreateBuilder<PolicyPeer>());
        using var before = old.GetEnumerator();
        using var after = current.GetEnumerator();
        var (hasBefore, hasAfter) = (before.MoveNext(), after.MoveNext());
        while (hasBefore || hasAfter)
        {
            var order = !hasBefore ? 1 : !hasAfter ? -1 : before.Current.CompareTo(after.Current);
            if (order < 0)
                removed.Add(before.Current);
            else if (order > 0)
                added.Add(after.Current);
            if (order <= 0)
                hasBefore = before.MoveNext();
            if (order >= 0)
                hasAfter = after.MoveNext();
        }
        return (added.ToImmutable(), removed.ToImmutable());
    }

    internal sealed class Step(ImmutableSortedSet<PolicyPeer> members, ImmutableArray<PolicyPeer> added, ImmutableArray<PolicyPeer> removed, string? reason)
    {
        private string? _digest;

        public ImmutableSortedSet<PolicyPeer> Members => members;

        public ImmutableArray<PolicyPeer> Added => added;

        public ImmutableArray<PolicyPeer> Removed => removed;

        public string? Reason => reason;

        public string Digest => _digest ??= DigestOf(members);

        public Step? Next { get; set; }
    }
}
