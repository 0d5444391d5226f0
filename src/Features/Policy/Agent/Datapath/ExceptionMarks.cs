using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>
/// Matches blocks with exceptions by one flow for each exception. A lookup of the peer's address sets a register bit for each block that excepts it, and
/// the block matches only while its bit is clear. Pure.
/// </summary>
/// <remarks>Disjoint blocks share a bit. A block for which no bit is left is matched by the CIDRs that remain of it, up to 128 for each exception.</remarks>
public sealed class ExceptionMarks
{
    private readonly Dictionary<string, List<(PolicyPeer Peer, Subfield? Mark)>> _peers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<Cidr, uint> _exceptions = [];
    private readonly Subfield _bits;

    /// <param name="bits">The register bits that these sets may use.</param>
    public ExceptionMarks(IEnumerable<KeyValuePair<string, ImmutableSortedSet<PolicyPeer>>> sets, Subfield bits)
    {
        _bits = bits;
        var blocks = new List<(string Set, PolicyPeer Member, ImmutableArray<Cidr> Except)>();
        foreach (var (name, set) in sets.OrderBy(set => set.Key, StringComparer.Ordinal))
        {
            _peers[name] = [];
            foreach (var (member, except) in set.MembersWithExceptions())
            {
                if (except.IsEmpty)
                    _peers[name].Add((member, null));
                else
                    blocks.Add((name, member, except));
            }
        }
        foreach (var (block, depth) in SetExceptions.ByDepth(blocks, block => block.Member.Block))
            AddBlock(block.Set, block.Member, block.Except, depth);
    }

    /// <summary>The flows of the lookup. The longest prefix has the highest priority, and also sets the bits of the exceptions around it.</summary>
    public IEnumerable<(Cidr Block, ushort Priority, FlowAction Mark)> Lookup()
    {
        var outer = new Stack<(Cidr Block, uint Bits)>();
        foreach (var (block, ownBits) in _exceptions)
        {
            while (outer.TryPeek(out var last) && !last.Block.Contains(block))
                outer.Pop();
            var bits = ownBits | (outer.Count > 0 ? outer.Peek().Bits : 0);
            outer.Push((block, bits));
            yield return (block, (ushort)block.PrefixLength, FlowAction.SetField(_bits.Field, bits, bits));
        }
    }

    /// <summary>The CIDRs that match a set, each with the bit that must be clear, if any.</summary>
    public IEnumerable<(PolicyPeer Peer, Subfield? Mark)> PeersOf(string set) => _peers[set];

    private void AddBlock(string set, PolicyPeer member, ImmutableArray<Cidr> except, int depth)
    {
        if (depth >= _bits.Bits)
        {
            _peers[set].AddRange(CidrSets.Subtract(member.Block, except).Select(rest => (member with { Block = rest }, (Subfield?)null)));
            return;
        }
        var mark = new Subfield(_bits.Field, _bits.Offset + depth, 1);
        _peers[set].Add((member, mark));
        foreach (var exception in except)
            _exceptions[exception] = _exceptions.GetValueOrDefault(exception) | 1u << mark.Offset;
    }
}
