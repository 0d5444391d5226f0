using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>Keeps the history server's archive in a bucket of S3 or a compatible server.</summary>
internal sealed class S3Store : IObjectStore
{
    private const int MaxKeysPerDelete = 1000, MaxParallelDeletes = 8;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly ConcurrentDictionary<string, long> _requests = [];
    private readonly CompatibleS3Client _client;
    private readonly string _bucket, _root;
    private volatile bool _isVersioned, _deletesSingly;

    /// <param name="location">s3://BUCKET[/PREFIX].</param>
    /// <param name="endpoint">Null for Amazon's.</param>
    public S3Store(Uri location, Uri? endpoint, string region, AWSCredentials credentials)
    {
        (_client, _bucket) = (new CompatibleS3Client(credentials, endpoint, region), location.Host);
        _root = Uri.UnescapeDataString(location.AbsolutePath).Trim('/') is { Length: > 0 } prefix ? $"{prefix}/" : "";
    }

    public async Task PutAsync(string key, byte[] content, CancellationToken cancellationToken, string? obsoleteKey = null)
    {
        var request = new PutObjectRequest { BucketName = _bucket, Key = _root + key, InputStream = new MemoryStream(content), UseChunkEncoding = false };
        var response = await RunAsync("PutObject", $"write {key}", token => _client.PutObjectAsync(request, token), cancellationToken);
        _isVersioned = response.VersionId is not (null or "" or "null");
    }

    public Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken, MemoryBudget.Reservation? memory = null) =>
        RunAsync("GetObject", $"read {key}", token => ReadAsync(key, memory, token), cancellationToken);

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken) => ListPagesAsync(prefix, null, cancellationToken)
        .SelectMany(page => page.S3Objects ?? []).Select(found => new StoredObject(found.Key[_root.Length..], found.Size ?? 0));

    public async Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) => await ListPagesAsync(folder, "/", cancellationToken)
        .SelectMany(page => page.CommonPrefixes ?? []).Select(found => found[(_root.Length + folder.Length)..^1]).ToListAsync(cancellationToken);

    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (var batch in keys.Chunk(MaxKeysPerDelete))
        {
            if (!_deletesSingly && await TryDeleteAtOnceAsync(batch, cancellationToken))
                continue;
            await Parallel.ForEachAsync(batch, new ParallelOptions { MaxDegreeOfParallelism = MaxParallelDeletes, CancellationToken = cancellationToken },
                async (key, token) => await RunAsync("DeleteObject", $"delete {key}", deadline => DeleteIfExistsAsync(key, deadline), token));
            _deletesSingly = true;
        }
    }

    public async Task DeleteFolderAsync(string folder, CancellationToken cancellationToken)
    {
        await foreach (var batch in ListAsync(folder, cancellationToken).Select(found => found.Key).Chunk(MaxKeysPerDelete))
            await DeleteAsync(batch, cancellationToken);
    }

    public StoreStatus ReadStatus() => new(IsVersioned: _isVersioned) { Requests = [.. _requests] };

    public void Dispose() => _client.Dispose();

    private static string Describe(Exception failure) => failure switch
    {
        OperationCanceledException => $"timed out after {s_timeout.TotalSeconds:0} s",
        DeleteObjectsException { Response.DeleteErrors: [var first, ..] } => $"{first.Code}: {first.Message}",
        // Reads and deletions expect this code, so a listing was taken for an object's name.
        AmazonS3Exception { ErrorCode: "NoSuchKey" } => $"{failure.Message.TrimEnd('.')}; remove the bucket's name from the endpoint's URL",
        // For example why STS has refused the role, or why TLS has failed.
        AmazonClientException or HttpRequestException when failure.InnerException is { } cause => $"{failure.Message}: {Describe(cause)}",
        _ => failure.Message,
    };

    private async Task<byte[]?> ReadAsync(string key, MemoryBudget.Reservation? memory, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await _client.GetObjectAsync(_bucket, _root + key, cancellationToken);
            // A proxy may send the object in chunks, without a length.
            var length = (int)Math.Clamp(response.ContentLength, 0, Segment.MaxBytes);
            await (memory?.ResizeAsync(length, cancellationToken) ?? Task.CompletedTask);
            using var content = new MemoryStream(length);
            await response.ResponseStream.CopyToAsync(content, cancellationToken);
            return content.Length == content.Capacity ? content.GetBuffer() : content.ToArray();
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    }

    /// <returns>False if the server lacks this operation, as some compatible ones do.</returns>
    private async Task<bool> TryDeleteAtOnceAsync(string[] keys, CancellationToken cancellationToken)
    {
        var request = new DeleteObjectsRequest { BucketName = _bucket, Objects = [.. keys.Select(key => new KeyVersion { Key = _root + key })], Quiet = true };
        try
        {
            await RunAsync("DeleteObjects", "delete objects", token => _client.DeleteObjectsAsync(request, token), cancellationToken);
            return true;
        }
        catch (ArchiveException e) when (e.InnerException is AmazonS3Exception
            { StatusCode: HttpStatusCode.BadRequest or HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotImplemented })
        {
            return false;
        }
        catch (ArchiveException e) when (e.InnerException is DeleteObjectsException partial
            && partial.Response.DeleteErrors.TrueForAll(error => error.Code == "NoSuchKey"))
        {
            return true;
        }
    }

    private async Task<bool> DeleteIfExistsAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            await _client.DeleteObjectAsync(_bucket, _root + key, cancellationToken);
            return true;
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return false;
        }
    }

    private async IAsyncEnumerable<ListObjectsV2Response> ListPagesAsync(
        string prefix, string? delimiter, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _root + prefix, Delimiter = delimiter };
        do
        {
            var page = await RunAsync("ListObjectsV2", $"list {prefix}", token => _client.ListObjectsV2Async(request, token), cancellationToken);
            yield return page;
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
    }

    /// <param name="operation">Its name in the S3 API.</param>
    /// <param name="action">What it does, for an error message.</param>
    private async Task<T> RunAsync<T>(string operation, string action, Func<CancellationToken, Task<T>> send, CancellationToken cancellationToken)
    {
        _requests.AddOrUpdate(operation, 1, (_, count) => count + 1);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        try
        {
            return await send(deadline.Token);
        }
        // The SDK lets through whatever its transport, its XML parser and its credential providers throw.
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't {action} in the bucket {_bucket}: {Describe(e)}", e);
        }
    }
}
