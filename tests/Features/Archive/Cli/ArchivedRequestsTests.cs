using Fabric.Archive.Agent;
using Fabric.HistoryServer;
using Fabric.WhatIf;

namespace Fabric.Cli.Tests;

[Trait("Feature", "archive")]
public sealed class ArchivedRequestsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_nodes_records_begin_with_its_history_or_the_period_even_if_it_was_idle_then()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(new VolumeStore(_folder.FullName));
        var installedAt = rig.Clock.Now;
        rig.Clock.Pass(TimeSpan.FromMinutes(30));
        await rig.LiveAsync(TimeSpan.FromMinutes(1));
        Assert.Null(await rig.UploadAsync());

        var (week, recent) = (await ReadAsync(rig.Clock.Now.AddDays(-7)), await ReadAsync(installedAt.AddMinutes(5)));

        Assert.InRange(week.Since, installedAt.AddSeconds(-1), installedAt.AddSeconds(1));
        Assert.Equal(installedAt.AddMinutes(5), recent.Since);
        Assert.All([week, recent], node => Assert.Equal((null, 1), (node.Fault, node.Requests.Length)));

        async Task<NodeRequests> ReadAsync(DateTimeOffset since) => ArchivedRequests.ReadRestored(
            await rig.RestoreAsync(since), new RequestQuery(since, null, Limit: 10), rig.Clock.Now, default);
    }
}
