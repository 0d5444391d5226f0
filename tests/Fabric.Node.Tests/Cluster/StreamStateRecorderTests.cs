using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests;

public sealed class StreamStateRecorderTests
{
    private static readonly PersistenceId s_source = new("membership", "fabric");

    [Fact]
    public async Task Members_that_are_known_before_the_journals_first_event_are_kept_with_a_later_snapshot()
    {
        var journal = new MemoryJournal();
        var fold = new NodeProjection(journal, NodeEvents.Catalog, new HlcClock(TimeProvider.System, default));
        var record = new StreamStateRecorder<Membership.State>(FollowedStreams.Membership, fold, TimeProvider.System, NullLogger.Instance);

        await record.OnStateAsync(s_source, 3, new Membership().Initial);
        Assert.Null(await journal.ReadSnapshotAsync(FollowedStreams.Membership.Id, CancellationToken.None));

        await new SampleNode(journal).LiveAsync();
        await record.SnapshotIfDueAsync(CancellationToken.None);
        Assert.Equal(3, FollowedStreams.Membership.Read(await journal.ReadSnapshotAsync(FollowedStreams.Membership.Id, CancellationToken.None))!.SequenceNr);
    }
}
