using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>A snapshot of three parts, in a stream that several agents write.</summary>
public sealed class LargeSnapshotTests
{
    private static readonly PersistenceId s_stream = new("networks", "fabric");

    private readonly StandInCluster _cluster = new();
    private readonly SampleAppends _appends = new();
    private long _last;

    [Fact]
    public async Task Its_parts_are_written_once_although_another_agent_keeps_appending()
    {
        var (api, created) = (_cluster.Connect(), 0);
        await using KubernetesClusterStore writer = _cluster.Open(api: api), other = _cluster.Open();
        await AppendAsync(writer);
        api.After = async (request, _) =>
        {
            if (request is not { Verb: "CREATE", Kind.Plural: "journalsnapshots" })
                return;
            created++;
            await AppendAsync(other);
        };

        await writer.SaveSnapshotAsync(Large(1), default);

        Assert.Equal(3, created);
        Assert.Equal(Large(1).Payload.ToArray(), (await other.ReadSnapshotAsync(s_stream, default))!.Payload.ToArray());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unfinished_snapshot_is_never_read_and_delays_only_other_agents(bool isRetried)
    {
        var api = _cluster.Connect();
        await using KubernetesClusterStore writer = _cluster.Open(api: api), other = _cluster.Open();
        await AppendAsync(writer, events: 2);
        await writer.SaveSnapshotAsync(Large(1), default);
        api.After = (request, _) => request is { Verb: "CREATE", Kind.Plural: "journalsnapshots" }
            ? Task.FromException(new KubernetesException($"{request}", ApiFault.Unreachable, "the connection broke", hadNoEffect: false))
            : Task.CompletedTask;

        await Assert.ThrowsAsync<JournalException>(async () => await writer.SaveSnapshotAsync(Large(2), default));
        await Assert.ThrowsAsync<JournalException>(async () => await other.SaveSnapshotAsync(Large(2), default));
        Assert.Equal(1, (await other.ReadSnapshotAsync(s_stream, default))!.SequenceNr);

        api.After = null;
        await AppendAsync(other, events: isRetried ? 1 : 200);
        await (isRetried ? writer : other).SaveSnapshotAsync(Large(_last), default);
        Assert.Equal(_last, (await other.ReadSnapshotAsync(s_stream, default))!.SequenceNr);
    }

    private static Snapshot Large(long sequenceNr) => SampleAppends.Snapshot(s_stream, sequenceNr, $"\"{new string('x', 1_200_000)}\"");

    private async Task AppendAsync(KubernetesClusterStore store, int events = 1)
    {
        Assert.IsType<AppendOutcome.Appended>(await store.AppendAsync(_appends.Next(s_stream, _last, events), default));
        _last += events;
    }
}
