using System.Collections.Immutable;
using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using Fabric.Actors;
using k8s.Exceptions;

namespace Fabric.Kubernetes;

/// <summary>Sends requests to a cluster's API server with valid credentials, and reports failures as typed exceptions.</summary>
/// <remarks>
/// It reloads the configuration when the credentials expire or are refused, and when the server fails and the files have changed. If they have not, it
/// fails over to the next known server. A server has also failed if it accepts connections but has lost etcd. Thread-safe.
/// </remarks>
internal sealed class ApiConnection : IDisposable
{
    /// <summary>The minimum time between two reloads for new credentials, and between two failovers.</summary>
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(5), FailoverInterval = TimeSpan.FromSeconds(2);

    /// <summary>A request that its caller cancels after this time counts as timed out, because lease writes give up before the request timeout.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Caps Retry-After, so that one wrong header can't stop a watch or a lease for hours.</summary>
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly KubernetesTarget _target;
    private readonly TimeProvider _time;
    private readonly RequestBackoff _backoff;
    private volatile ApiAccess _access;
    private volatile string? _reloadError;
    private volatile CancellationTokenSource _failedOver = new();
    private Task _renewal = Task.CompletedTask;
    private long? _renewedAt;

    // The number of successful responses that needed etcd, and the server that sent the last one.
    private volatile int _consistentResponses;
    private IPEndPoint? _healthyServer;

    /// <exception cref="KubernetesException">The configuration can't be used.</exception>
    public ApiConnection(KubernetesTarget target, TimeProvider time, Func<double> jitter)
    {
        (_target, _time) = (target, time);
        _backoff = new RequestBackoff(time, jitter);
        _access = ApiAccess.Load(target, null, time);
    }

    /// <inheritdoc cref="KubernetesApi.CaFingerprints"/>
    public ImmutableArray<string> CaFingerprints => _access.CaFingerprints;

    /// <inheritdoc cref="KubernetesApi.FirstHop"/>
    public string FirstHop => _access.FirstHop;

    /// <summary>Cancelled once another server has taken over. Watches must reconnect, because a server without etcd keeps them open and silent.</summary>
    public CancellationToken FailedOver => _failedOver.Token;

    /// <summary>Sends a request. Retries it once if it definitely had no effect, and new credentials or another server are available.</summary>
    /// <returns>A successful response, with its body unread.</returns>
    /// <exception cref="KubernetesException">The request was suppressed by the backoff or refused, or its outcome is unknown.</exception>
    public async Task<HttpResponseMessage> SendAsync(ApiCall call, CancellationToken cancellationToken)
    {
        await Task.Delay(_backoff.Admit(call), _time, cancellationToken);
        if (_access is { ExpiresAt: { } expiry } expiring && expiry <= _time.GetUtcNow())
            await RenewAsync(expiring, needsCredentials: true, cancellationToken);
        for (var isRetry = false; ; isRetry = true)
        {
            var (access, startedAt, responsesBefore) = (_access, _time.GetTimestamp(), _consistentResponses);
            try
            {
                var response = await SendOnceAsync(access, call, cancellationToken);
                if (!response.IsSuccessStatusCode)
                {
                    using (response)
                        throw await ReadFailureAsync(response, access, call.Method, call.Name, cancellationToken);
                }
                RecordSuccess(access, call);
                return response;
            }
            catch (KubernetesException e)
            {
                var needsCredentials = e.Fault == ApiFault.Unauthorized;
                var mayRenew = needsCredentials || e.Fault == ApiFault.Unreachable
                    || responsesBefore == _consistentResponses && SuggestsEtcdOutage(call, e.Fault);
                if (mayRenew && !isRetry && await RenewAsync(access, needsCredentials, cancellationToken) && e.HadNoEffect)
                    continue;
                var failure = mayRenew && _reloadError is { } reloadError ? new(call.Name, e.Fault, e.Reason + reloadError, e.HadNoEffect, e.RetryAfter, e) : e;
                _backoff.Record(call, failure);
                throw failure;
            }
            catch (OperationCanceledException) when (_time.GetElapsedTime(startedAt) >= StallTimeout && responsesBefore == _consistentResponses)
            {
                _backoff.Record(call, new KubernetesException(call.Name, ApiFault.Timeout, "the API server does not answer in time", hadNoEffect: false));
                _ = RenewAsync(access, needsCredentials: false, CancellationToken.None);
                throw;
            }
        }
    }

    public void Dispose() => _access.Dispose();

    // Excludes a write's 500 (a failing webhook) and a cached read's 504 (a lagging cache), because another server would fail in the same way.
    private static bool SuggestsEtcdOutage(ApiCall call, ApiFault fault) =>
        !call.IsCached && (fault is ApiFault.Timeout or ApiFault.Unavailable || fault == ApiFault.Internal && call.Method == HttpMethod.Get);

    private void RecordSuccess(ApiAccess access, ApiCall call)
    {
        _backoff.Record(call, null);
        CancellationTokenSource previous;
        lock (_gate)
        {
            if (call.IsCached || access != _access)
                return;
            _consistentResponses++;
            if (Equals(_healthyServer, access.Server))
                return;
            (previous, _failedOver, _healthyServer) = (_failedOver, new CancellationTokenSource(), access.Server);
        }
        previous.Cancel();
    }

    private async Task<HttpResponseMessage> SendOnceAsync(ApiAccess access, ApiCall call, CancellationToken cancellationToken)
    {
        var (client, method, request) = (access.Client, call.Method, call.Name);
        using var timeoutSource = new CancellationTokenSource(KubernetesApi.RequestTimeout, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeoutSource.Token, cancellationToken);
        using var message = new HttpRequestMessage(method, access.UrlOf(call.Path)) { Content = call.Body?.Invoke() };
        message.Headers.Host = access.ServerName;
        message.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        if (call.AcceptsGzip)
            message.Headers.AcceptEncoding.Add(new StringWithQualityHeaderValue("gzip"));
        var mayBeSent = false;
        try
        {
            if (client.Credentials is { } credentials)
                await credentials.ProcessHttpRequestAsync(message, linked.Token);
            mayBeSent = true;
            return await client.HttpClient.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, linked.Token);
        }
        catch (OperationCanceledException e) when (timeoutSource.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new KubernetesException(request, ApiFault.Timeout, $"no answer within {KubernetesApi.RequestTimeout.TotalSeconds:0} s",
                !mayBeSent || method == HttpMethod.Get, null, e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            // The handler reports a connection timeout as a cancellation.
            throw new KubernetesException(request, ApiFault.Unreachable,
                $"{client.BaseUri.GetLeftPart(UriPartial.Authority)} does not answer: {e.InnerException?.Message ?? e.Message}{access.UnreachableHint}",
                true, null, e);
        }
        catch (HttpRequestException e)
        {
            var neverSent = e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError;
            throw new KubernetesException(request, ApiFault.Unreachable, DescribeFailure(access, e), neverSent || method == HttpMethod.Get, null, e);
        }
        catch (Exception e) when (!mayBeSent && e is IOException or UnauthorizedAccessException or InvalidDataException
            or FormatException or KubernetesClientException)
        {
            throw new KubernetesException(request, ApiFault.Unauthorized, $"the credentials can't be read: {e.Message}", true, null, e);
        }
    }

    private static string DescribeFailure(ApiAccess access, HttpRequestException e)
    {
        var rootCause = e.InnerException?.GetBaseException().Message;
        var reason = rootCause is null || e.Message.Contains(rootCause, StringComparison.Ordinal) ? e.Message : $"{e.Message} ({rootCause})";
        var server = access.Client.BaseUri.GetLeftPart(UriPartial.Authority);
        return $"{server} does not answer: {reason}" + (e.InnerException is AuthenticationException
            ? $" Check that {access.Source} has the server's CA, and that the certificate is valid for this address." : access.UnreachableHint);
    }

    /// <summary>A response's body, which is decompressed while it is read.</summary>
    public static async Task<Stream> OpenBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var body = await response.Content.ReadAsStreamAsync(cancellationToken);
        return response.Content.Headers.ContentEncoding.Contains("gzip") ? new GZipStream(body, CompressionMode.Decompress) : body;
    }

    private static async Task<KubernetesException> ReadFailureAsync(
        HttpResponseMessage response, ApiAccess access, HttpMethod method, string request, CancellationToken cancellationToken)
    {
        ApiStatus status;
        try
        {
            await using var body = await OpenBodyAsync(response, cancellationToken);
            using var bytes = new MemoryStream();
            await body.CopyToAsync(bytes, cancellationToken);
            status = ApiStatus.Parse(bytes.ToArray());
        }
        catch (Exception e) when (e is IOException or InvalidDataException or HttpRequestException)
        {
            status = new ApiStatus();
        }
        var retryAfter = response.Headers.RetryAfter?.Delta
            ?? (status.Details?.RetryAfterSeconds is { } seconds and > 0 ? TimeSpan.FromSeconds(seconds) : (TimeSpan?)null);
        var code = response.StatusCode;
        var fault = status.FaultFor(code);
        var hadNoEffect = (int)code < 500 && code != HttpStatusCode.RequestTimeout || method == HttpMethod.Get;
        var text = status switch
        {
            { Message: null or "" } => $"HTTP {(int)code} {response.ReasonPhrase}",
            { Reason: null, Code: 0 } => $"HTTP {(int)code} {response.ReasonPhrase}: {status.Message}",
            _ => status.Message,
        };
        var delay = retryAfter > MaxRetryAfter ? MaxRetryAfter : retryAfter;
        return new KubernetesException(request, fault, text + HintFor(fault, status, access), hadNoEffect, delay);
    }

    private static string HintFor(ApiFault fault, ApiStatus status, ApiAccess access) => fault switch
    {
        ApiFault.Unauthorized => $" (401; credentials: {access.CredentialsSource})",
        // A webhook that denies a request usually gives no reason, and no role would help.
        ApiFault.Forbidden when status.Reason is not null => "; grant it in RBAC (docs/reference/rbac.md)",
        _ => "",
    };

    /// <summary>Reloads the configuration, including any renewed credentials.</summary>
    /// <param name="needsCredentials">Credentials may come from a plugin, so the configuration is reloaded even if no file has changed.</param>
    /// <returns>Whether the client was replaced.</returns>
    private async Task<bool> RenewAsync(ApiAccess previous, bool needsCredentials, CancellationToken cancellationToken)
    {
        Task renewal;
        lock (_gate)
        {
            if (_access != previous)
                return true;
            if (_renewal.IsCompleted)
            {
                if (_renewedAt is { } last && _time.GetElapsedTime(last) < (needsCredentials ? RenewInterval : FailoverInterval))
                    return false;
                _renewedAt = _time.GetTimestamp();
                _renewal = ReloadAsync(previous, needsCredentials);
            }
            renewal = _renewal;
        }
        await renewal.WaitAsync(cancellationToken);
        return _access != previous;
    }

    private async Task ReloadAsync(ApiAccess previous, bool needsCredentials)
    {
        // A credential plugin may take minutes, and must not block the caller's thread.
        await using var reader = new EventLoop("kubeconfig", _ => { });
        _reloadError = await reader.RunAsync(ReadAsync);

        async Task<string?> ReadAsync()
        {
            try
            {
                // Watches may still use the previous client, so it is not disposed.
                if (needsCredentials || previous.IsOutdated)
                    _access = ApiAccess.Load(_target, previous.Server, _time);
                else if (previous.CanFailOver && await NextServerAsync(previous.Server) is var next && !Equals(next, previous.Server))
                    _access = ApiAccess.Load(_target, next, _time);
                return null;
            }
            catch (KubernetesException e)
            {
                return $"; {e.Reason}";
            }
        }
    }

    /// <summary>The next server in round-robin order, which starts with the configured one.</summary>
    private async Task<IPEndPoint?> NextServerAsync(IPEndPoint? previous)
    {
        if (_target.Servers is not { } getServers)
            return null;
        IPEndPoint?[] all = [null, .. await getServers(CancellationToken.None)];
        return all[(Array.IndexOf(all, previous) + 1) % all.Length];
    }
}
