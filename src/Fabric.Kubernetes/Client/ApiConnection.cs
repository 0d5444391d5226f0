using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using Fabric.Actors;
using k8s.Exceptions;

namespace Fabric.Kubernetes;

/// <summary>Sends requests to one API server, with valid credentials and within a budget, and reports failures as typed exceptions.</summary>
/// <remarks>
/// Address, authorities, certificates and tokens may all be renewed while it is open. So it reads the configuration again when the server refuses the
/// credentials, and when no connection comes about although the files have changed. If they have not, it turns to the next server that the place knows. May be
/// used from any thread.
/// </remarks>
internal sealed class ApiConnection : IDisposable
{
    private const double RequestsPerSecond = 20;
    private const int Burst = 40;

    /// <summary>The configuration is read again at most this often.</summary>
    private static readonly TimeSpan RenewAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MostRest = TimeSpan.FromSeconds(60);

    private readonly Lock _gate = new();
    private readonly KubernetesPlace _place;
    private readonly TimeProvider _time;
    private readonly RequestBudget _budget;
    private volatile ApiAccess _access;
    private volatile string? _unreadable;
    private Task _renewal = Task.CompletedTask;
    private long? _renewedAt;

    private ApiConnection(KubernetesPlace place, TimeProvider time)
    {
        (_place, _time) = (place, time);
        _budget = new RequestBudget(RequestsPerSecond, Burst, time);
        _access = ApiAccess.Read(place, null, time);
    }

    /// <exception cref="KubernetesException">The configuration can't be used.</exception>
    public static ApiConnection Open(KubernetesPlace place, TimeProvider time) => new(place, time);

    /// <summary>Sends a request; a second time if it was surely not carried out, and the configuration now says something else.</summary>
    /// <param name="path">From the server's root, with its query.</param>
    /// <param name="body">Makes the body anew for each attempt.</param>
    /// <param name="request">For messages.</param>
    /// <param name="headersWithin">How long to wait until the server begins to answer.</param>
    /// <returns>A success; its body has not been read.</returns>
    /// <exception cref="KubernetesException">The request was refused, or its outcome is unknown.</exception>
    public async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, Func<HttpContent>? body, string request,
        TimeSpan headersWithin, CancellationToken cancellationToken)
    {
        for (var attempt = 0; ; attempt++)
        {
            await _budget.TakeAsync(cancellationToken);
            var access = _access;
            HttpResponseMessage answer;
            try
            {
                answer = await SendOnceAsync(access, method, path, body, request, headersWithin, cancellationToken);
            }
            catch (KubernetesException e) when (attempt == 0)
            {
                if (await RenewAsync(access, isRefused: false, cancellationToken) && e.IsSurelyUndone)
                    continue;
                if (_unreadable is null)
                    throw;
                throw new KubernetesException(request, e.Fault, e.Reason + _unreadable, e.IsSurelyUndone, e.RetryAfter, e);
            }
            if (answer.IsSuccessStatusCode)
                return answer;
            using (answer)
            {
                if (answer.StatusCode != HttpStatusCode.Unauthorized || attempt > 0 || !await RenewAsync(access, isRefused: true, cancellationToken))
                    throw await FailureAsync(answer, access, method, request, cancellationToken);
            }
        }
    }

    public void Dispose() => _access.Dispose();

    private async Task<HttpResponseMessage> SendOnceAsync(ApiAccess access, HttpMethod method, string path, Func<HttpContent>? body,
        string request, TimeSpan headersWithin, CancellationToken cancellationToken)
    {
        var client = access.Client;
        using var patience = new CancellationTokenSource(headersWithin, _time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        using var message = new HttpRequestMessage(method, new Uri(client.BaseUri, path)) { Content = body?.Invoke() };
        message.Headers.Host = access.ServerName;
        message.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        var hasLeft = false;
        try
        {
            if (client.Credentials is { } credentials)
                await credentials.ProcessHttpRequestAsync(message, both.Token);
            hasLeft = true;
            return await client.HttpClient.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, both.Token);
        }
        catch (OperationCanceledException e) when (patience.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new KubernetesException(request, ApiFault.Timeout, $"no answer within {headersWithin.TotalSeconds:0} s",
                !hasLeft || method == HttpMethod.Get, null, e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            // The handler reports a connection timeout in this way; nobody has cancelled anything.
            throw new KubernetesException(request, ApiFault.Unreachable,
                $"{client.BaseUri.GetLeftPart(UriPartial.Authority)} does not answer: {e.InnerException?.Message ?? e.Message}{access.UnreachableAdvice}",
                true, null, e);
        }
        catch (HttpRequestException e)
        {
            var neverSent = e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError;
            throw new KubernetesException(request, ApiFault.Unreachable, Reason(access, e), neverSent || method == HttpMethod.Get, null, e);
        }
        catch (Exception e) when (!hasLeft && e is IOException or UnauthorizedAccessException or InvalidDataException or KubeConfigException)
        {
            throw new KubernetesException(request, ApiFault.Unauthorized, $"the credentials can't be read: {e.Message}", true, null, e);
        }
    }

    private static string Reason(ApiAccess access, HttpRequestException e)
    {
        var deepest = e.InnerException?.GetBaseException().Message;
        var why = deepest is null || e.Message.Contains(deepest, StringComparison.Ordinal) ? e.Message : $"{e.Message} ({deepest})";
        var server = access.Client.BaseUri.GetLeftPart(UriPartial.Authority);
        return $"{server} does not answer: {why}" + (e.InnerException is AuthenticationException
            ? $" Does {access.Source} have the authority of the server's certificate, and does that name this address?" : access.UnreachableAdvice);
    }

    private async Task<KubernetesException> FailureAsync(
        HttpResponseMessage answer, ApiAccess access, HttpMethod method, string request, CancellationToken cancellationToken)
    {
        ApiStatus status;
        try
        {
            status = ApiStatus.Parse(await answer.Content.ReadAsByteArrayAsync(cancellationToken));
        }
        catch (Exception e) when (e is IOException or HttpRequestException)
        {
            status = new ApiStatus();
        }
        var retryAfter = answer.Headers.RetryAfter?.Delta
            ?? (status.Details?.RetryAfterSeconds is { } seconds and > 0 ? TimeSpan.FromSeconds(seconds) : (TimeSpan?)null);
        var code = answer.StatusCode;
        if (retryAfter is { } rest && code is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable)
            _budget.Rest(rest < MostRest ? rest : MostRest);
        var fault = status.FaultFor(code);
        var undone = (int)code < 500 && code != HttpStatusCode.RequestTimeout || method == HttpMethod.Get;
        var text = status switch
        {
            { Message: null or "" } => $"HTTP {(int)code} {answer.ReasonPhrase}",
            { Reason: null, Code: 0 } => $"HTTP {(int)code} {answer.ReasonPhrase}: {status.Message}",
            _ => status.Message,
        };
        return new KubernetesException(request, fault, text + Advice(fault, access), undone, retryAfter);
    }

    private string Advice(ApiFault fault, ApiAccess access) => fault switch
    {
        ApiFault.Unauthorized => $" (401; credentials: {access.Credentials}){_unreadable}",
        ApiFault.Forbidden => "; grant it in RBAC (docs/reference/rbac.md)",
        _ => "",
    };

    /// <summary>Reads the configuration again, and with it what has been renewed.</summary>
    /// <param name="isRefused">The credentials are. They may come from a program, so they are fetched again even if no file has changed.</param>
    /// <returns>Whether there is another access now.</returns>
    private async Task<bool> RenewAsync(ApiAccess former, bool isRefused, CancellationToken cancellationToken)
    {
        Task renewal;
        lock (_gate)
        {
            if (_access != former)
                return true;
            if (_renewal.IsCompleted)
            {
                if (_renewedAt is { } last && _time.GetElapsedTime(last) < RenewAfter)
                    return false;
                _renewedAt = _time.GetTimestamp();
                _renewal = ReadAgainAsync(former, isRefused);
            }
            renewal = _renewal;
        }
        await renewal.WaitAsync(cancellationToken);
        return _access != former;
    }

    private async Task ReadAgainAsync(ApiAccess former, bool isRefused)
    {
        // A program that gives credentials may take minutes, and whoever sends a request must not stand still meanwhile.
        await using var reader = new EventLoop("kubeconfig", _ => { });
        _unreadable = await reader.RunAsync(ReadAsync);

        async Task<string?> ReadAsync()
        {
            try
            {
                // Watches may still read by the former access, so it is not disposed of.
                if (isRefused || former.IsOutdated)
                    _access = ApiAccess.Read(_place, former.Server, _time);
                else if (former.CanMove && await NextServerAsync(former.Server) is var next && !Equals(next, former.Server))
                    _access = ApiAccess.Read(_place, next, _time);
                return null;
            }
            catch (KubernetesException e)
            {
                return $"; {e.Reason}";
            }
        }
    }

    /// <summary>The server after this one: the configured one is the first, and comes again after the last.</summary>
    private async Task<IPEndPoint?> NextServerAsync(IPEndPoint? former)
    {
        if (_place.Servers is not { } known)
            return null;
        IPEndPoint?[] all = [null, .. await known(CancellationToken.None)];
        return all[(Array.IndexOf(all, former) + 1) % all.Length];
    }
}
