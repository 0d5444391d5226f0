using Fabric.HistoryServer;

namespace Fabric.Cli.Tests;

[Trait("Feature", "archive")]
[Trait("Tier", "release")]
public sealed class NodeExportTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_backlog_that_is_too_large_for_a_segment_is_sent_in_shorter_ones()
    {
        var whole = await CatchUpAsync(int.MaxValue);
        Assert.InRange(await CatchUpAsync(whole * 3 / 4), 1, whole * 3 / 4);
    }

    /// <returns>The size of the largest segment.</returns>
    private async Task<int> CatchUpAsync(int maxBytes)
    {
        await using var rig = await ArchivedNodeRig.StartAsync(new VolumeStore(Path.Combine(_folder.FullName, $"{maxBytes}")));
        var since = rig.Clock.Now;
        for (var step = 0; step < 20; step++)
            await rig.LiveAsync(TimeSpan.FromSeconds(30));
        rig.MaxSegmentBytes = maxBytes;
        Assert.Null(await rig.UploadAsync());
        await rig.MustEqualOriginalAsync(since.AddMinutes(1), rig.Clock.Now.AddSeconds(-1));
        return rig.LargestUpload;
    }
}
