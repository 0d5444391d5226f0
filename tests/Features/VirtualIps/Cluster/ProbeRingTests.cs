using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "load-balancer")]
public sealed class ProbeRingTests
{
    [Theory]
    [InlineData("a b c d e", "a", "b c", "d e")]
    [InlineData("a b c d e", "d", "a e", "b c")]
    [InlineData("a b c", "b", "a c", "a c")]
    [InlineData("a b", "b", "a", "a")]
    [InlineData("a", "a", "", "")]
    [InlineData("a c d", "b", "c d", "")]
    public void Each_node_is_watched_by_the_next_two(string nodes, string node, string guards, string watched)
    {
        var all = Names(nodes);
        Assert.Equal(guards, string.Join(' ', ProbeRing.ProbersOf(new NodeName(node), all).Order()));
        Assert.Equal(watched, string.Join(' ', ProbeRing.ProbedBy(new NodeName(node), all).Order()));
    }

    [Fact]
    public void Whoever_guards_a_node_watches_it()
    {
        for (var count = 1; count <= 8; count++)
        {
            var all = Names(string.Join(' ', "abcdefgh".Take(count)));
            foreach (var node in all)
                Assert.Equal(all.Where(n => ProbeRing.ProbersOf(n, all).Contains(node)), ProbeRing.ProbedBy(node, all).Order());
        }
    }

    private static ImmutableSortedSet<NodeName> Names(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(n => new NodeName(n))];
}
