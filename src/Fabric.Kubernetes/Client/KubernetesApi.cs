using System.Collections.Immutable;
using System.Globalization;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>The Kubernetes API over HTTP.</summary>
/// <remarks>
/// The package KubernetesClient provides configurations, credentials and TLS. The requests are our own, because that package's models hold whole
/// objects, and its watches hide bookmarks and how they ended (docs/decisions/0014-kubernetes-client.md). May be used from any thread; calls complete in their
/// caller's context.
/// </remarks>
public sealed class KubernetesApi : IKubernetesApi, IDisposable, IAsyncDisposable
{
    /// <summary>The timeout of every request except watches. It starts again for each retry of a page.</summary>
    public static TimeSpan RequestTimeout { get; } = TimeSpan.FromSeconds(10);

    // The range of watch timeouts in seconds, as in the API server's default. Each watch picks a random one, so that they don't all reconnect at once.
    private const int MinWatchSeconds = 1800;
    private const int MaxWatchSeconds = 3600;

    /// <summary>API servers send a bookmark about every minute. A watch that is idle for this long is assumed dead, and restarted.</summary>
    private static readonly TimeSpan WatchIdleTimeout = TimeSpan.FromMinutes(5);

    private const double RequestsPerSecond = 20;
    private const int Burst = 80;

    /// <summary>The leader writes for the whole cluster. kube-scheduler and tuned controller managers have limits of this size.</summary>
    private const double BackgroundRequestsPerSecond = 100;
    private const int BackgroundBurst = 200;

    private const int MaxPageRetries = 10;

    /// <summary>For a page that is throttled without a Retry-After.</summary>
    private static readonly Backoff PageBackoff = new(TimeSpan.FromSeconds(8));

    private readonly SharedApiConnections _connections;
    private readonly ApiConnection _connection;
    private readonly RequestRateLimiter _rateLimiter;
    private readonly WatchContinuity _continuity;
    private readonly TimeProvider _time;
    private readonly Func<double> _random;

    private KubernetesApi(KubernetesTarget target, TimeProvider time, Func<double> random)
    {
        (_connections, _time, _random) = (target.Connections ?? new(), time, random);
        _rateLimiter = new RequestRateLimiter(RequestsPerSecond, Burst, time);
        _continuity = new WatchContinuity(this);
        _connection = _connections.Acquire(this, target, time, random);
        Background = new KubernetesApi(this);
    }

    private KubernetesApi(KubernetesApi owner)
    {
        (_connections, _connection, _continuity, _time, _random) = (owner._connections, owner._connection, owner._continuity, owner._time, owner._random);
        _rateLimiter = new RequestRateLimiter(BackgroundRequestsPerSecond, BackgroundBurst, _time);
        Background = this;
    }

    /// <param name="random">Returns a random number from 0 to 1. If null, the clock's last digits are used.</param>
    /// <exception cref="KubernetesException">The configuration can't be used; the message says what is missing. Transient.</exception>
    public static KubernetesApi Open(KubernetesTarget target, TimeProvider time, Func<double>? random = null) =>
        new(target, time, random ?? (() => time.GetTimestamp() % 1_000 / 1_000.0));

    public IKubernetesApi Background { get; }

    /// <summary>The SHA-256 fingerprints of the cluster's certificate authorities. Empty if the system's are trusted.</summary>
    public ImmutableArray<string> CaFingerprints => _connection.CaFingerprints;

    /// <summary>The name or address of the configured API server, or of the proxy through which it is reached.</summary>
    public string FirstHop => _connection.FirstHop;

    public Task<T> GetAsync<T>(ResourceKind<T> kind, string? ns, string name, CancellationToken cancellationToken)
        where T : class, IApiObject => CallAsync(new(HttpMethod.Get, kind.Path(ns, name)), kind, ObjectReader(kind), cancellationToken);

    public async Task<ObjectPage<T>> ListAsync<T>(ResourceKind<T> kind, ObjectQuery query, int limit, string? continueFrom,
        string? resourceVersion, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        var path = BuildListPath(kind, query, [
            ("limit", limit > 0 ? limit.ToString(CultureInfo.InvariantCulture) : null),
            ("continue", continueFrom),
            ("resourceVersion", resourceVersion),
        ]);
        var call = new ApiCall(HttpMethod.Get, path) { Query = query, IsCached = resourceVersion is not null };
        for (var retry = 1; ; retry++)
        {
            try
            {
                var page = await CallAsync(call, kind, ReadPageAsync, cancellationToken);
                if (page.Continue is null)
                    _continuity.Confirm(kind, page.ResourceVersion);
                return page;
            }
            // Retry this page. Otherwise the caller would start again with the first page, and on a busy server a long list would never finish.
            catch (KubernetesException e) when (continueFrom is not null && retry <= MaxPageRetries
                && e is { Fault: ApiFault.TooManyRequests } or { IsTransient: true, RetryAfter: not null, IsSuppressed: false })
            {
                await Task.Delay(e.RetryAfter ?? PageBackoff.Delay(retry), _time, cancellationToken);
            }
        }

        async Task<ObjectPage<T>> ReadPageAsync(Stream stream, CancellationToken token)
        {
            using var response = await JsonDocument.ParseAsync(stream, default, token);
            var metadata = response.RootElement.GetProperty("metadata");
            var items = response.RootElement.TryGetProperty("items", out var array) && array.ValueKind == JsonValueKind.Array
                ? array.EnumerateArray().Select(item => item.Deserialize(kind.Json)!).ToImmutableArray()
                : [];
            var next = metadata.TryGetProperty("continue", out var continuation) ? continuation.GetString() : null;
            return new ObjectPage<T>(items, metadata.GetProperty("resourceVersion").GetString()!, string.IsNullOrEmpty(next) ? null : next)
            {
                Remaining = metadata.TryGetProperty("remainingItemCount", out var count) && count.TryGetInt64(out var remaining) ? remaining : null,
            };
        }
    }

    public Task<T> CreateAsync<T>(ResourceKind<T> kind, T newObject, CancellationToken cancellationToken)
        where T : class, IApiObject =>
            CallAsync(new(HttpMethod.Post, kind.Path(newObject.Metadata.Namespace), JsonBodyFactory(kind, newObject)), kind, ObjectReader(kind),
            cancellationToken);

    public Task<T> ReplaceAsync<T>(ResourceKind<T> kind, T updated, string? subresource, CancellationToken cancellationToken)
        where T : class, IApiObject => CallAsync(new(HttpMethod.Put,
            kind.Path(updated.Metadata.Namespace, updated.Metadata.Name, subresource), JsonBodyFactory(kind, updated)),
            kind, ObjectReader(kind), cancellationToken);

    public Task<T> PatchAsync<T>(ResourceKind<T> kind, string? ns, string name, ApiPatch patch, string? subresource,
        CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        var path = kind.Path(ns, name, subresource);
        if (patch is ApiPatch.Apply apply)
            path += $"?fieldManager={Uri.EscapeDataString(apply.FieldManager)}&force={(apply.Force ? "true" : "false")}";
        return CallAsync(new(HttpMethod.Patch, path, ContentFactory(patch.Body, patch.ContentType)), kind, ObjectReader(kind), cancellationToken);
    }

    public async Task<bool> DeleteAsync<T>(ResourceKind<T> kind, string? ns, string name, DeletePreconditions? preconditions,
        CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        var body = ContentFactory(
            JsonSerializer.SerializeToUtf8Bytes(new DeleteOptionsBody("v1", "DeleteOptions", preconditions), KubernetesJson.Default.DeleteOptionsBody),
            "application/json");
        try
        {
            return await CallAsync(new(HttpMethod.Delete, kind.Path(ns, name), body), kind, (_, _) => Task.FromResult(true), cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return false;
        }
    }

    public async IAsyncEnumerable<WatchEvent<T>> WatchAsync<T>(ResourceKind<T> kind, ObjectQuery query, string resourceVersion, Action? onAccepted,
        [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        await _continuity.CheckAsync(kind, query, resourceVersion, cancellationToken);
        await _rateLimiter.WaitAsync(cancellationToken);
        var (startedAt, lastVersion) = (_time.GetTimestamp(), resourceVersion);
        var seconds = MinWatchSeconds + (int)(_random() * (MaxWatchSeconds - MinWatchSeconds));
        var path = BuildListPath(kind, query, [
            ("watch", "true"), ("allowWatchBookmarks", "true"), ("resourceVersion", resourceVersion),
            ("timeoutSeconds", seconds.ToString(CultureInfo.InvariantCulture)),
        ]);
        var request = $"WATCH {kind}";
        // TCP keep-alive detects a dead host much sooner than this timeout.
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(_connection.FailedOver);
        await using var idleTimer = _time.CreateTimer(_ => timeoutSource.Cancel(), null, WatchIdleTimeout, Timeout.InfiniteTimeSpan);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, cancellationToken);
        using var response = await _connection.SendAsync(new(HttpMethod.Get, path) { Name = request, Query = query, IsCached = true }, cancellationToken);
        onAccepted?.Invoke();
        await using var lines = LineReader.Read(await response.Content.ReadAsStreamAsync(cancellationToken), linked.Token).GetAsyncEnumerator(linked.Token);
        while (true)
        {
            WatchEvent<T> e;
            try
            {
                if (!await lines.MoveNextAsync())
                    break;
                idleTimer.Change(WatchIdleTimeout, Timeout.InfiniteTimeSpan);
                e = JsonSerializer.Deserialize(lines.Current, KubernetesJson.Default.WatchLine)!.Read(kind, request);
            }
            catch (OperationCanceledException) when (timeoutSource.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                yield break;
            }
            catch (Exception x) when (x is IOException or HttpRequestException or JsonException or InvalidOperationException or KeyNotFoundException)
            {
                throw new KubernetesException(request, ApiFault.Unreachable, $"the watch was interrupted: {x.Message}", hadNoEffect: true, null, x);
            }
            lastVersion = e.Version ?? lastVersion;
            yield return e;
        }
        // A watch that ended on schedule saw no outage, so the next one can resume without checking for a restore of etcd.
        if (Math.Abs(_time.GetElapsedTime(startedAt).TotalSeconds - seconds) < 2)
            _continuity.Confirm(kind, lastVersion);
    }

    public void Dispose() => _connections.Release(this, _connection);

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<TResult> CallAsync<TResult>(ApiCall call, ResourceKind kind,
        Func<Stream, CancellationToken, Task<TResult>> read, CancellationToken cancellationToken)
    {
        var (method, request) = (call.Method, call.Name);
        using var timeoutSource = new CancellationTokenSource(RequestTimeout, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, cancellationToken);
        try
        {
            await _rateLimiter.WaitAsync(linked.Token);
            using var response = await _connection.SendAsync(call with { AcceptsGzip = true }, linked.Token);
            await using var body = await ApiConnection.OpenBodyAsync(response, linked.Token);
            return await read(body, linked.Token);
        }
        catch (OperationCanceledException) when (timeoutSource.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new KubernetesException(request, ApiFault.Timeout, $"no answer within {RequestTimeout.TotalSeconds:0} s", method == HttpMethod.Get);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or HttpRequestException or JsonException or InvalidOperationException
            or KeyNotFoundException)
        {
            throw new KubernetesException(
                request, ApiFault.Unreachable, $"the response for {kind} is truncated or invalid: {e.Message}", method == HttpMethod.Get, null, e);
        }
    }

    private static Func<Stream, CancellationToken, Task<T>> ObjectReader<T>(ResourceKind<T> kind)
        where T : class, IApiObject => async (stream, token) =>
        {
            // Avoid DeserializeAsync: Native AOT would compile its state machine for every type of every JSON context.
            using var response = await JsonDocument.ParseAsync(stream, default, token);
            return response.Deserialize(kind.Json) ?? throw new JsonException("the object is null");
        };

    /// <summary>Serializes the object, and adds the required kind and apiVersion.</summary>
    private static Func<HttpContent> JsonBodyFactory<T>(ResourceKind<T> kind, T o)
        where T : class, IApiObject
    {
        var json = JsonSerializer.SerializeToNode(o, kind.Json)!.AsObject();
        json.Insert(0, "apiVersion", kind.ApiVersion);
        json.Insert(1, "kind", kind.Kind);
        return ContentFactory(System.Text.Encoding.UTF8.GetBytes(json.ToJsonString()), "application/json");
    }

    private static Func<HttpContent> ContentFactory(ReadOnlyMemory<byte> body, string type) => () =>
    {
        var content = new ReadOnlyMemoryContent(body);
        content.Headers.ContentType = new MediaTypeHeaderValue(type);
        return content;
    };

    private static string BuildListPath(ResourceKind kind, ObjectQuery query, (string Name, string? Value)[] extra)
    {
        (string Name, string? Value)[] all = [("labelSelector", query.LabelSelector), ("fieldSelector", query.FieldSelector), .. extra];
        var parameters = all.Where(p => p.Value is not null).Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value!)}");
        return $"{kind.Path(query.Namespace)}?{string.Join('&', parameters)}";
    }
}
