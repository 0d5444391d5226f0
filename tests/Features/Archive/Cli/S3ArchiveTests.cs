using Amazon.Runtime;
using Fabric.Archive;
using Fabric.HistoryServer;

namespace Fabric.Cli.Tests;

[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class S3ArchiveTests(SeaweedServer server) : ArchiveContract, IClassFixture<SeaweedServer>
{
    [SkippableFact]
    public async Task A_wrong_key_is_an_error_and_not_an_empty_archive()
    {
        using var store = server.Open(new BasicAWSCredentials("nobody", "wrong"));

        Assert.Contains("in the bucket history", (await Assert.ThrowsAsync<ArchiveException>(() => store.GetAsync("a", default))).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArchiveException>(async () => await store.ListAsync("a", default).ToListAsync());
    }

    private protected override IObjectStore NewStore() => server.Open();
}
