using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>Keeps the history server's archive in a bucket of S3 or a compatible server.</summary>
internal sealed class S3Store : IObjectStore
{
    private const int MaxKeysPerDelete = 1000;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly AmazonS3Client _client;
    private readonly string _bucket, _root;

    /// <param name="location">s3://BUCKET[/PREFIX].</param>
    /// <param name="endpoint">Null for Amazon's.</param>
    public S3Store(Uri location, Uri? endpoint, string region, AWSCredentials credentials)
    {
        var config = new AmazonS3Config
        {
            // Agents and commands retry their requests themselves.
            MaxErrorRetry = 1,
            // Not all compatible servers know the newer checksums, and each archived segment file has its own.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (endpoint is null)
            config.RegionEndpoint = Amazon.RegionEndpoint.GetBySystemName(region);
        else
            (config.ServiceURL, config.AuthenticationRegion, config.ForcePathStyle) = ($"{endpoint}", region, true);
        (_client, _bucket) = (new AmazonS3Client(credentials, config), location.Host);
        _root = Uri.UnescapeDataString(location.AbsolutePath).Trim('/') is { Length: > 0 } prefix ? $"{prefix}/" : "";
    }

    public Task PutAsync(string key, byte[] content, CancellationToken cancellationToken) => RunAsync($"write {key}", token => _client.PutObjectAsync(
        new PutObjectRequest { BucketName = _bucket, Key = _root + key, InputStream = new MemoryStream(content), UseChunkEncoding = false }, token),
        cancellationToken);

    public Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken) => RunAsync($"read {key}", async token =>
    {
        try
        {
            using var response = await _client.GetObjectAsync(_bucket, _root + key, token);
            using var content = new MemoryStream();
            await response.ResponseStream.CopyToAsync(content, token);
            return (byte[]?)content.ToArray();
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    }, cancellationToken);

    public Task<List<StoredObject>> ListAsync(string prefix, CancellationToken cancellationToken) => ListAsync(
        prefix, null, page => page.S3Objects?.Select(found => new StoredObject(found.Key[_root.Length..], found.Size ?? 0)), cancellationToken);

    public Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) =>
        ListAsync(folder, "/", page => page.CommonPrefixes?.Select(found => found[(_root.Length + folder.Length)..^1]), cancellationToken);

    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (var batch in keys.Select(key => new KeyVersion { Key = _root + key }).Chunk(MaxKeysPerDelete))
        {
            var request = new DeleteObjectsRequest { BucketName = _bucket, Objects = [.. batch], Quiet = true };
            await RunAsync("delete objects", token => _client.DeleteObjectsAsync(request, token), cancellationToken);
        }
    }

    public async Task DeleteFolderAsync(string folder, CancellationToken cancellationToken) =>
        await DeleteAsync((await ListAsync(folder, cancellationToken)).Select(found => found.Key), cancellationToken);

    public void Dispose() => _client.Dispose();

    private async Task<List<T>> ListAsync<T>(
        string prefix, string? delimiter, Func<ListObjectsV2Response, IEnumerable<T>?> select, CancellationToken cancellationToken)
    {
        var (request, all) = (new ListObjectsV2Request { BucketName = _bucket, Prefix = _root + prefix, Delimiter = delimiter }, new List<T>());
        do
        {
            var page = await RunAsync($"list {prefix}", token => _client.ListObjectsV2Async(request, token), cancellationToken);
            all.AddRange(select(page) ?? []);
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
        return all;
    }

    private async Task<T> RunAsync<T>(string operation, Func<CancellationToken, Task<T>> send, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        try
        {
            return await send(deadline.Token);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested
            && e is AmazonServiceException or AmazonClientException or HttpRequestException or IOException or TimeoutException or OperationCanceledException)
        {
            var reason = e is OperationCanceledException ? $"timed out after {s_timeout.TotalSeconds:0} s" : e.Message;
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't {operation} in the bucket {_bucket}: {reason}", e);
        }
    }
}
