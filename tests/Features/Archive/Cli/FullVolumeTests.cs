using Fabric.Actors;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Lab;
using static Fabric.Cli.Tests.RunningServer;

namespace Fabric.Cli.Tests;

/// <summary>A real file system that is much smaller than the server's size limit.</summary>
[Trait("Feature", "archive")]
public sealed class FullVolumeTests : IDisposable
{
    private static readonly Retention s_limits = new(TimeSpan.FromDays(30), 1 << 30);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private bool _isMounted;

    [SkippableTheory]
    [InlineData("size=64m,nr_inodes=200", 10)]
    [InlineData("size=4m,nr_inodes=4096", 100_000)]
    public async Task The_oldest_hours_make_room_before_the_volume_runs_out_of_inodes_or_bytes(string options, int segmentBytes)
    {
        await using var server = await StartAsync(Mount(options), s_limits);
        var (value, start) = (new byte[segmentBytes], server.Now);
        new Random(1).NextBytes(value);
        using var connection = server.Connect();
        for (var step = 120; step >= 0; step--)
        {
            server.Now = start.AddHours(-step / 3);
            await connection.SendAsync(ArchiveRoutes.Segment, SegmentAt(server.Now, $"node-{step % 3}", value).Bytes, default);
            await server.MaintainAsync();
        }

        Assert.InRange(server.Get<ArchiveRetention>().Oldest!.Value, start.AddHours(-32), start.AddHours(-8));
    }

    [SkippableFact]
    public async Task A_volume_whose_inodes_an_earlier_index_has_taken_recovers_and_loses_no_entry()
    {
        var store = Mount("size=64m,nr_inodes=400");
        var (day, count) = ($"index/{DateTime.UtcNow:yyyy-MM-dd}/", 0);
        var failure = await Assert.ThrowsAsync<ArchiveException>(async () =>
        {
            for (; ; count++)
                await store.PutAsync($"{day}pods/ci/job-{count}=node-{count}", [], default);
        });
        Assert.Contains("the volume has no free inodes", failure.Message, StringComparison.Ordinal);

        await using var server = await StartAsync(store, s_limits);

        await server.UploadAsync(SegmentAt(server.Now));
        Assert.Equal(count, (await server.Get<NodeIndex>().SearchAsync("pods/ci/", null, null, default)).Nodes.Length);
    }

    [SkippableTheory]
    [InlineData("size=4k", "the volume is full: enlarge it")]
    [InlineData("ro", "the volume is read-only")]
    public async Task A_failed_write_names_its_remedy(string options, string remedy)
    {
        using var store = Mount(options);

        var failure = await Assert.ThrowsAsync<ArchiveException>(() => store.PutAsync("a/b", new byte[1 << 20], default));

        Assert.Contains(remedy, failure.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_volume_of_another_user_gets_the_command_that_fixes_it()
    {
        Mount("mode=0700,uid=1000").Dispose();

        // Without these capabilities, root is an ordinary user for the file system.
        var run = await ServerBinary.RunAsync([], ["setpriv", "--bounding-set=-dac_override,-dac_read_search"], "reindex", "--storage", _folder.FullName);

        Assert.EndsWith("permission denied, because the server runs as user 0: run 'chown -R 0' on the volume's folder\n", run.Error, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        if (_isMounted)
            LabCommand.Run("umount", "--lazy", _folder.FullName);
        _folder.Delete();
    }

    private VolumeStore Mount(string options)
    {
        Skip.IfNot(Environment.IsPrivilegedProcess, "mounting a file system needs root");
        LabCommand.Run("mount", "-t", "tmpfs", "-o", options, "volume", _folder.FullName);
        _isMounted = true;
        return new VolumeStore(_folder.FullName);
    }
}
