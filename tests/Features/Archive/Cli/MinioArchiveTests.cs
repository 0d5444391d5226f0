using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class MinioServer : IAsyncLifetime
{
    private static readonly BasicAWSCredentials s_credentials = new(LabMinio.User, LabMinio.Password);

    private LabMinio? _server;

    private Uri Endpoint => _server?.Endpoint ?? throw new SkipException("MinIO is not installed");

    public async Task InitializeAsync() => _server = await LabMinio.StartAsync();

    public Task DisposeAsync()
    {
        _server?.Dispose();
        return Task.CompletedTask;
    }

    /// <summary>A new prefix of the bucket.</summary>
    internal S3Store Open(string bucket = LabMinio.Bucket) => new(new Uri($"s3://{bucket}/{Guid.NewGuid()}"), Endpoint, "us-east-1", s_credentials);

    internal CompatibleS3Client CreateClient() => new(s_credentials, Endpoint, "us-east-1");
}

[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class MinioArchiveTests(MinioServer minio) : ArchiveContract, IClassFixture<MinioServer>
{
    /// <summary>The figures of docs/reference/history-server.md, for an hour instead of a day.</summary>
    [SkippableFact]
    public async Task A_node_causes_the_documented_requests()
    {
        await using var server = await RunningServer.StartAsync(minio.Open(), new(TimeSpan.FromDays(1), 1 << 30));
        using var connection = server.Connect();
        var (hour, before) = (SegmentId.HourOf(server.Now).AddHours(-1), server.Store.ReadStatus().Requests.ToDictionary());
        for (var from = hour; from < hour.AddHours(1); from = from.AddSeconds(10))
        {
            var id = new SegmentId(new NodeName("a"), hour, from, from.AddSeconds(10));
            await connection.SendAsync(ArchiveRoutes.Segment, RunningServer.SegmentOf(id, [1]).Bytes, default);
            if (SegmentMerger.IsDue(id))
                await LabWait.UntilAsync(() => Task.FromResult(server.Get<Maintenance>().PendingMerges == 0), "the merge ends");
        }

        var requests = server.Store.ReadStatus().Requests.ToDictionary(count => count.Key, count => count.Value - before.GetValueOrDefault(count.Key));
        Assert.Equal(new() { ["PutObject"] = 373, ["ListObjectsV2"] = 371, ["GetObject"] = 371, ["DeleteObjects"] = 12 }, requests);
    }

    [SkippableFact]
    public async Task A_versioned_bucket_is_reported()
    {
        using var client = minio.CreateClient();
        await client.PutBucketAsync("versioned");
        await client.PutBucketVersioningAsync(new PutBucketVersioningRequest { BucketName = "versioned", VersioningConfig = new() { Status = VersionStatus.Enabled } });
        foreach (var bucket in (string[])[LabMinio.Bucket, "versioned"])
        {
            await using var server = await RunningServer.StartAsync(minio.Open(bucket));
            await server.UploadAsync(RunningServer.SegmentAt(server.Now));
            await server.MaintainAsync(times: 2);

            Assert.Equal(bucket == "versioned" ? 1 : 0, server.Log.Count(line => line.StartsWith("the bucket is versioned", StringComparison.Ordinal)));
        }
    }

    private protected override IObjectStore NewStore() => minio.Open();
}
