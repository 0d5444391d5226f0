using System.Text.Json;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

public sealed class PastMembersTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;
    private static readonly PersistenceId s_source = Membership.Id("fabric");

    [Fact]
    public async Task Members_are_rebuilt_from_the_snapshot_and_later_event_copies()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var before = sample.Node.State.Ordering;
        await StoreAsync(sample, 40);
        await CopyAsync(sample, 41, 62, new MembershipEvent.MemberUnreachable(new NodeName("node-b"), 1, "its lease ran out", At(62)));
        await CopyAsync(sample, 42, 63, new MembershipEvent.SingletonMoved(new NodeName("node-a"), "5ad1ca3e", 7, At(63)));
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var then = await AtAsync(history, before);
        var now = await AtAsync(history, before + 2);

        Assert.Equal([("node-a", "up", false), ("node-b", "up", false)], then.Members.Select(m => (m.Node.Value, m.State, m.IsSingleton)));
        Assert.Equal([("node-a", "up", true), ("node-b", "unreachable", false)],
            now.Members.Select(m => (m.Node.Value, m.State, m.IsSingleton)));
        // The pod CIDRs come from the node's tunnels and its own allocation.
        Assert.Equal(["10.244.1.0/24", "10.244.2.0/24"], now.Members.SelectMany(m => m.PodCidrs).Select(c => c.ToString()));
        var mesh = await (await HistoricalResults.CreateAsync(history, null, s_none)).GetMeshAsync(null, s_none);
        Assert.Equal("unreachable", Assert.Single(mesh.Peers).State);
    }

    [Fact]
    public async Task Replay_stops_at_a_missing_event_copy_and_reports_it()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await StoreAsync(sample, 40);
        await CopyAsync(sample, 42, 62, new MembershipEvent.MemberUnreachable(new NodeName("node-b"), 1, "its lease ran out", At(62)));
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var members = await (await HistoricalResults.CreateAsync(history, null, s_none)).GetMembersAsync(s_none);

        Assert.Equal("up", members.Members[1].State);
        Assert.Contains("event #41 of membership/fabric", members.AsOf!.StoppedAt, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_are_unknown_before_the_node_has_read_the_membership()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);
        var past = await HistoricalResults.CreateAsync(history, null, s_none);

        await Assert.ThrowsAsync<HistoryException>(() => past.GetMembersAsync(s_none));
        Assert.Equal("open", Assert.Single((await past.GetMeshAsync(null, s_none)).Peers).State);
    }

    private static async Task<MembersResult> AtAsync(NodeHistory history, long ordering) =>
        await (await HistoricalResults.CreateAsync(history, new EventBound(ordering, null), s_none)).GetMembersAsync(s_none);

    private static DateTimeOffset At(int seconds) => SampleNode.Start.AddSeconds(seconds);

    private static async Task StoreAsync(SampleJournal sample, long sequenceNr)
    {
        var state = new Membership().Initial;
        foreach (var (name, uid) in new[] { ("node-a", "5ad1ca3e"), ("node-b", "77aa") })
        {
            var node = new NodeName(name);
            state = new Membership().Evolve(state, new MembershipEvent.MemberJoining(node, uid, 1, [], [], "0.1.0", 1, At(0)));
            state = new Membership().Evolve(state, new MembershipEvent.MemberUp(node, 1, "its lease is renewed", At(1)));
        }
        await sample.Journal.SaveSnapshotAsync(FollowedStreams.Membership.ToSnapshot(
            new FollowedState<Membership.State>(s_source, sequenceNr, 0, state), sample.Node.State.Ordering, sample.Node.State.Hlc), s_none);
    }

    private static async Task CopyAsync(SampleJournal sample, long sequenceNr, int afterSeconds, MembershipEvent e)
    {
        using var payload = JsonDocument.Parse(ClusterEvents.Catalog.Encode(e));
        await sample.Node.HappenAsync(ClusterObserver.Id(s_source), "-", afterSeconds * 1000, new ClusterEventObserved(
            s_source, sequenceNr, ClusterEvents.Catalog.ManifestOf(e), new Hlc(At(afterSeconds).ToUnixTimeMilliseconds(), 0),
            payload.RootElement.Clone(), e.Describe()));
    }
}
