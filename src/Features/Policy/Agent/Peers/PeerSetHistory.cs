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

    /// <summary>Appends a step for each object that has changed the members. All of them have the newest members.</summary>
    public void Update(ImmutableSortedSet<PolicyPeer> current, MemberHistory changes)
    {
        if (ReferenceEquals(Last.Members, current))
            return;
        var difference = PeerSetChanged.Between("", Last.Members, current);
        foreach (var (reason, added, removed) in changes.Attribute(difference.Added, difference.Removed))
            Last = Last.Next = new Step(current, added, removed, reason);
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
