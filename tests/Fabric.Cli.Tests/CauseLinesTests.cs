using System.Text.Json;
using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class CauseLinesTests
{
    [Theory]
    [InlineData("mesh")]
    [InlineData("egress")]
    [InlineData("encryption")]
    public async Task An_event_of_any_cluster_stream_has_its_number_in_that_stream(string kind)
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        var source = new PersistenceId(kind, "other");
        var copy = await node.HappenAsync(
            ClusterObserver.Id(source), new ClusterEventObserved(source, 7, "changed/1", node.State.Hlc, JsonElement.Parse("{}"), "it changed"));
        await using var history = await NodeHistory.OpenAsync(node.Path, default);
        var e = await history.ReadEventAsync(copy.Stream, copy.SequenceNr, default);

        var line = CauseLines.Format(CauseLink.Of(e!), e!.Envelope.WallTime);

        Assert.Contains($"it changed  ({kind}/other event 7, #{e.Ordering}", line, StringComparison.Ordinal);
    }
}
