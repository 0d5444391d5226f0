using System.Collections.Immutable;
using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Tests.Journals;

public sealed class ReinstalledNodeTests
{
    [Fact]
    public async Task Each_moment_shows_the_installation_of_its_time()
    {
        var clock = new WrittenClock();
        await using var first = await WrittenNode.MakeAsync(1, clock);
        await first.AttachAsync("shop/old");
        var between = clock.Now.AddMinutes(1);
        clock.Pass(TimeSpan.FromHours(1));
        await using var second = await WrittenNode.MakeAsync(1, clock);
        await second.AttachAsync("shop/new");

        await using var source = await JournalSource.OpenAsync(new Installations(first.Path, second.Path), default);
        var cluster = new ClusterIndex(source);

        Assert.Equal(first.Name, Assert.Single(cluster.NodeNames));
        Assert.Equal(["shop/old", "shop/new", "shop/new"], await Task.WhenAll(PodAtAsync(between), PodAtAsync(clock.Now.AddMinutes(1)), PodAtAsync(null)));

        async Task<string> PodAtAsync(DateTimeOffset? at) =>
            $"{Assert.Single(await cluster.StatesAtAsync(at, default)).State!.State.Ports.Single().Value.Request!.Pod}";
    }

    private sealed class Installations(params string[] paths) : IJournalProvider
    {
        public string Name => "one node";

        public async Task<CurrentJournals> RefreshAsync(ImmutableArray<NodeJournal> opened, CancellationToken cancellationToken)
        {
            var journals = await Task.WhenAll(
                paths.Select(async path => await NodeJournal.OpenAsync(path, null, cancellationToken) with { InstallationId = path }));
            return new CurrentJournals([.. NodeJournal.AssignTimeRanges(journals)], ImmutableSortedDictionary<NodeName, string>.Empty);
        }

        public void Dispose()
        {
        }
    }
}
