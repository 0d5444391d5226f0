using Fabric.HistoryServer;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

[Trait("Feature", "archive")]
public sealed class VolumeArchiveTests : ArchiveContract, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    /// <summary>The fixture is what <see cref="ArchivedNodeRig.RunAsync"/> stored in two hours. Once released, it is never edited.</summary>
    [Fact]
    public async Task A_stored_archive_of_format_1_gives_the_same_answers()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(new VolumeStore(Path.Combine(LabCheckout.Root, "tests/Features/Archive/Cli/Format1")));
        rig.Clock.Pass(TimeSpan.FromDays(1));
        var restored = await rig.RestoreAsync();

        Assert.Empty(restored.JournalGaps);
        Assert.Equal(rig.Node.Name, Assert.Single((await rig.Index.SearchAsync("pods/shop/web-1=", null, null, default)).Nodes));
        Assert.Matches(@"shop/web-3 [^$]*shop/web-4 ", await AskAsync("ports", "--at", "2026-05-04T03:10:00Z"));
        Assert.Contains("\"connections\":6,", await AskAsync("observe", "--verdict", "denied", "-o", "json"), StringComparison.Ordinal);
        Assert.NotEmpty(await AskAsync("journal", "check"));

        async Task<string> AskAsync(params string[] question)
        {
            var run = await CliBinary.RunAsync("/nonexistent.sock", [.. question, "--journal", restored.Journal]);
            Assert.True(run.ExitCode == 0, run.Stdout + run.Stderr);
            return run.Stdout;
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private protected override IObjectStore NewStore() => new VolumeStore(_folder.FullName);
}
