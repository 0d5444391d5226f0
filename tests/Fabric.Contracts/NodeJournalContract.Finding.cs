using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Contracts;

public abstract partial class NodeJournalContract
{
    public static TheoryData<string, EventCriterion> Criteria { get; } = new()
    {
        { "stream", new EventCriterion.InStream(A) },
        { "unknown stream", new EventCriterion.InStream(new PersistenceId("port", "nobody")) },
        { "kind", new EventCriterion.OfKind(B.Kind) },
        { "half a kind", new EventCriterion.OfKind(B.Kind[..^1]) },
        { "prefix", new EventCriterion.InStreamsWithPrefix(A.Value[..^1]) },
        { "name", new EventCriterion.ManifestName("port-attached") },
        { "half a name", new EventCriterion.ManifestName("port") },
        { "request", new EventCriterion.CausedBy(new CorrelationId("ask-3")) },
        { "object", new EventCriterion.AboutObject("Pod", "default", "web-10") },
        { "another object whose name begins so", new EventCriterion.AboutObject("Pod", "default", "web-1") },
        { "payload", new EventCriterion.PayloadContains("\"text\":\"Grüße") },
        { "payload of one", new EventCriterion.PayloadContains("\"number\":7,") },
        { "all of nothing", new EventCriterion.All() },
        { "any of nothing", new EventCriterion.Any() },
        {
            "all and any", new EventCriterion.All(
                new EventCriterion.InStream(B),
                    new EventCriterion.Any(new EventCriterion.CausedBy(new CorrelationId("ask-2")), new EventCriterion.PayloadContains("5,")))
        },
    };

    [Theory]
    [MemberData(nameof(Criteria))]
    public async Task A_search_returns_the_events_that_match_its_criterion(string what, EventCriterion criterion)
    {
        for (var i = 0; i < 4; i++)
        {
            await Appended(A, i * 5, 5);
            await Appended(B, i * 3, 3);
        }
        long[] expected = [.. (await ReadAll()).Where(criterion.Matches).Select(e => e.Ordering)];

        Assert.True(what is "unknown stream" or "half a kind" or "half a name" or "any of nothing" or "another object whose name begins so"
            == (expected.Length == 0), what);
        Assert.Equal(expected, await FindAsync(new EventSearch(criterion)));
        Assert.Equal(expected.Where(o => o is >= 4 and <= 20), await FindAsync(new EventSearch(criterion, 4, 20)));
        Assert.Equal(expected.Take(2), await FindAsync(new EventSearch(criterion, Limit: 2)));
        Assert.Equal(expected.Reverse().Take(2), await FindAsync(new EventSearch(criterion, Limit: 2, NewestFirst: true)));
    }

    [Fact]
    public async Task A_search_in_a_pruned_stream_returns_the_remaining_events_of_the_range()
    {
        await Settle(Appends.Next(A, 0, 10, at: Now.AddDays(-9)));
        await Settle(Appends.Next(B, 0, 10, at: Now.AddDays(-9)));
        await Settle(Appends.Next(A, 10, 10, at: Now));
        await Save(SampleAppends.Snapshot(A, 15));
        await Save(SampleAppends.Snapshot(B, 10));
        await Compact(Retention.Default, folded: 30);
        var own = new EventCriterion.InStream(A);
        Assert.Equal([21L, 22, 23], await FindAsync(new EventSearch(own, 5, 23)));
        Assert.Equal([30L, 29], await FindAsync(new EventSearch(own, 25, 40, Limit: 2, NewestFirst: true)));
        Assert.Empty(await FindAsync(new EventSearch(own, 1, 20)));
        Assert.Empty(await FindAsync(new EventSearch(new EventCriterion.InStream(B), 1, 30)));
    }

    private async Task<IEnumerable<long>> FindAsync(EventSearch search) =>
        (await Retry(() => NodeJournal.FindAsync(search, default))).Select(e => e.Ordering);
}
