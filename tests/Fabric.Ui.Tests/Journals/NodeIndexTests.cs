using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Tests.Journals;

public sealed class NodeIndexTests
{
    [Fact]
    public async Task The_index_matches_a_full_replay_at_each_moment()
    {
        await using var story = await UiFixture.CreateAsync();
        var history = story.Source.Nodes.Single().History;
        var past = new ClusterIndex(story.Source);
        var first = history.Extent.FirstTime!.Value;
        // Query out of order, as dragging the timeline does, and at fractions of a second.
        double[] moments = [0, 131, 1, 60, 60.013, 60.5, 61, 2, 125, 125.041, 126, 130, 3];

        foreach (var at in moments.Select(s => first.AddSeconds(s)))
        {
            var (_, state) = Assert.Single(await past.StatesAtAsync(at, CancellationToken.None));
            var expected = await history.StateAtAsync(new EventBound(null, at), CancellationToken.None);

            Assert.Equal(expected.Moment.Ordering, state!.Moment.Ordering);
            Assert.Equal(PodsOf(expected), PodsOf(state));
            Assert.Equal(expected.State.Tunnels.Keys, state.State.Tunnels.Keys);
            Assert.Equal(expected.State.PodCidrs, state.State.PodCidrs.AsEnumerable());
        }
    }

    [Fact]
    public async Task Before_its_first_event_a_node_is_not_known()
    {
        await using var story = await UiFixture.CreateAsync();
        var first = story.Source.Nodes.Single().History.Extent.FirstTime!.Value;

        var (_, state) = Assert.Single(await new ClusterIndex(story.Source).StatesAtAsync(first.AddSeconds(-1), CancellationToken.None));

        Assert.Null(state);
    }

    private static IEnumerable<string> PodsOf(PastState past) =>
        past.State.Ports.Select(p => $"{p.Key} {p.Value.Stage} {string.Join(',', p.Value.Addresses)}");
}
