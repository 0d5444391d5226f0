using Fabric.Cluster.EtcdApi;
using Grpc.Core;
using Grpc.Net.Client;

namespace Fabric.Cluster;

/// <summary>An etcd client with failover between members, timeouts and token authentication.</summary>
/// <remarks>
/// <para>
/// The client stays with a member until it fails. A write is retried on another member only if it was definitely not applied. If the outcome is unknown,
/// the caller must find out by reading.
/// </para>
/// <para>Used on one event loop. Every request sets the metadata <c>hasleader</c>, so that a partitioned member fails it at once instead of blocking.</para>
/// </remarks>
internal sealed class EtcdClient : IDisposable
{
    private readonly EtcdOptions _options;
    private readonly TimeProvider _time;
    private readonly TimeSpan _attemptTimeout;
    private readonly TimeSpan _deadline;
    private readonly HttpMessageHandler _http;
    private readonly Dictionary<EtcdEndpoint, GrpcChannel> _channels = [];
    private readonly EtcdLogin _login;

    /// <summary>The members that have answered with another cluster id since the last answer of the known cluster.</summary>
    private readonly Dictionary<EtcdEndpoint, ulong> _otherClusterIds = [];

    private int _current;
    private ulong _clusterId;
    private long _revision;

    /// <param name="attempt">How long one member may take to answer.</param>
    /// <param name="deadline">How long a call may take with all members that it tries.</param>
    public EtcdClient(EtcdOptions options, TimeProvider time, TimeSpan attempt, TimeSpan deadline)
    {
        (_options, _time, _attemptTimeout, _deadline) = (options, time, attempt, deadline);
        _http = EtcdTransport.Open(options, attempt);
        _login = new EtcdLogin(options, time, (endpoint, request, timeout) =>
            SendAsync(endpoint, (member, call) => new Auth.AuthClient(member).AuthenticateAsync(request, call), [], timeout, timeout));
    }

    /// <summary>The member that the next call goes to first.</summary>
    public EtcdEndpoint Current => _options.Endpoints[_current];

    public int MemberCount => _options.Endpoints.Length;

    /// <summary>Called when a member has failed, because other requests that are open to it may be dead too.</summary>
    public Action<EtcdEndpoint>? MemberFailed { get; set; }

    /// <summary>Called when etcd's revision has decreased or its cluster id has changed, because it was restored from a backup or recreated.</summary>
    public Action<string>? RolledBack { get; set; }

    public Task<RangeResponse> RangeAsync(RangeRequest range, CancellationToken cancellationToken) => CallAsync(
        (member, options) => new KV.KVClient(member).RangeAsync(range, options), response => response.Header, isWrite: false, cancellationToken);

    public Task<TxnResponse> TxnAsync(TxnRequest txn, CancellationToken cancellationToken) => CallAsync(
        (member, options) => new KV.KVClient(member).TxnAsync(txn, options), response => response.Header,
        isWrite: txn.Success.Any(o => o.RequestRange is null), cancellationToken);

    /// <summary>Opens a watch. The member has answered when this returns.</summary>
    public async Task<EtcdWatchCall> WatchAsync(EtcdEndpoint endpoint, WatchCreateRequest create, CancellationToken cancellationToken)
    {
        var headers = HeadersWith(await GetTokenAsync(endpoint, cancellationToken, cancellationToken));
        using var attempt = WithTimeout(_attemptTimeout, cancellationToken, out var timer);
        using var _ = timer;
        var limit = attempt.Token;
        var tracker = EtcdTransport.SendTracker.Start();
        var call = new Watch.WatchClient(ChannelTo(endpoint)).Watch(headers, cancellationToken: cancellationToken);
        try
        {
            await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create }, limit);
            await call.ResponseHeadersAsync.WaitAsync(limit);
            return new EtcdWatchCall(call, e => TranslateError(endpoint, e, tracker, CancellationToken.None));
        }
        // The gRPC client does not wrap connection failures in RpcException while it writes to a stream.
        catch (Exception e) when (e is RpcException or OperationCanceledException or IOException or HttpRequestException or ObjectDisposedException)
        {
            call.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw TranslateError(endpoint, e, tracker, limit);
        }
    }

    public void InvalidateToken() => _login.Invalidate();

    /// <summary>Makes the next calls try other members first, because this one can't be used now.</summary>
    public void FailOver(EtcdEndpoint from)
    {
        if (from == Current)
            _current = (_current + 1) % MemberCount;
    }

    public void Dispose()
    {
        foreach (var channel in _channels.Values)
            channel.Dispose();
        _http.Dispose();
    }

    private async Task<TResponse> CallAsync<TResponse>(Func<GrpcChannel, CallOptions, AsyncUnaryCall<TResponse>> call,
        Func<TResponse, ResponseHeader?> headerOf, bool isWrite, CancellationToken cancellationToken)
    {
        using var callTimeout = WithTimeout(_deadline, cancellationToken, out var timer);
        using var _ = timer;
        // There are at least two attempts: after a member's restart, the first one fails on the connection that was open before.
        var attempts = Math.Max(2, MemberCount);
        var earlier = new List<EtcdException>();
        for (var attempt = 1; ; attempt++)
        {
            var endpoint = Current;
            try
            {
                return await CallMemberAsync(endpoint, call, headerOf, callTimeout.Token, cancellationToken);
            }
            catch (EtcdException e)
            {
                if (e.Fault != EtcdFault.Member)
                    throw e.WithEarlierFailures(earlier);
                FailOver(endpoint);
                MemberFailed?.Invoke(endpoint);
                if (attempt >= attempts || callTimeout.IsCancellationRequested || isWrite && !e.IsKnownNotApplied)
                    throw e.WithEarlierFailures(earlier);
                earlier.Add(e);
            }
        }
    }

    private async Task<TResponse> CallMemberAsync<TResponse>(EtcdEndpoint endpoint, Func<GrpcChannel, CallOptions, AsyncUnaryCall<TResponse>> call,
        Func<TResponse, ResponseHeader?> headerOf, CancellationToken callTimeout, CancellationToken cancellationToken)
    {
        var token = await GetTokenAsync(endpoint, callTimeout, cancellationToken);
        try
        {
            return await AttemptAsync(endpoint, call, headerOf, token, callTimeout, cancellationToken);
        }
        catch (EtcdException e) when (e.Fault == EtcdFault.Token)
        {
            // A token expires after some idle minutes, and a change of etcd's users invalidates all credentials in flight, even with certificate
            // authentication. etcd checks this before it applies anything, so a retry is safe.
            _login.Invalidate(token);
            token = await GetTokenAsync(endpoint, callTimeout, cancellationToken);
            return await AttemptAsync(endpoint, call, headerOf, token, callTimeout, cancellationToken);
        }
    }

    private async Task<TResponse> AttemptAsync<TResponse>(EtcdEndpoint endpoint, Func<GrpcChannel, CallOptions, AsyncUnaryCall<TResponse>> call,
        Func<TResponse, ResponseHeader?> headerOf, string token, CancellationToken callTimeout, CancellationToken cancellationToken)
    {
        using var attempt = WithTimeout(_attemptTimeout, callTimeout, out var timer);
        using var _ = timer;
        var knownRevision = _revision;
        var response = await SendAsync(endpoint, call, HeadersWith(token), attempt.Token, cancellationToken);
        if (headerOf(response) is not { } header)
            throw new EtcdException(endpoint, "its answer has no header: is that etcd?", EtcdFault.Member, isKnownNotApplied: false);
        CheckHeader(endpoint, header, knownRevision);
        return response;
    }

    /// <summary>Gets the auth token. A login is slower than a request, so it may take this member's whole share of the deadline.</summary>
    private async Task<string> GetTokenAsync(EtcdEndpoint endpoint, CancellationToken callTimeout, CancellationToken cancellationToken)
    {
        var share = _deadline / MemberCount;
        using var wait = WithTimeout(share > _attemptTimeout ? share : _attemptTimeout, callTimeout, out var timer);
        using var _ = timer;
        try
        {
            return await _login.GetTokenAsync(endpoint, wait.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new EtcdException(endpoint, $"no answer yet to the login of user {_options.User}; if this lasts, check the member's health and CPU load",
                EtcdFault.Member, isKnownNotApplied: true, e);
        }
    }

    private static Metadata HeadersWith(string token)
    {
        var headers = new Metadata { { "hasleader", "true" } };
        if (token.Length > 0)
            headers.Add("token", token);
        return headers;
    }

    private async Task<TResponse> SendAsync<TResponse>(EtcdEndpoint endpoint, Func<GrpcChannel, CallOptions, AsyncUnaryCall<TResponse>> call,
        Metadata headers, CancellationToken limit, CancellationToken cancellationToken)
    {
        var tracker = EtcdTransport.SendTracker.Start();
        try
        {
            using var running = call(ChannelTo(endpoint), new CallOptions(headers, cancellationToken: limit));
            return await running.ResponseAsync;
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw TranslateError(endpoint, e, tracker, limit);
        }
    }

    private GrpcChannel ChannelTo(EtcdEndpoint endpoint)
    {
        if (!_channels.TryGetValue(endpoint, out var channel))
        {
            _channels[endpoint] = channel = GrpcChannel.ForAddress($"{(_options.UsesTls ? "https" : "http")}://{endpoint}", new GrpcChannelOptions
            {
                HttpHandler = _http,
                // etcd itself bounds what it sends; a page of commits may exceed gRPC's usual 4 MiB.
                MaxReceiveMessageSize = null,
                MaxSendMessageSize = null,
            });
        }
        return channel;
    }

    private EtcdException TranslateError(EtcdEndpoint endpoint, Exception e, EtcdTransport.SendTracker tracker, CancellationToken limit)
    {
        if (limit.IsCancellationRequested)
            return new EtcdException(endpoint, $"no answer within {_attemptTimeout.TotalSeconds:0.#} s", EtcdFault.Member, !tracker.HasBegun, e);
        return e is RpcException { Status: { DebugException: null } status }
            ? EtcdErrors.FromStatus(endpoint, status)
            : new EtcdException(endpoint, Explain((e as RpcException)?.Status.DebugException ?? e), EtcdFault.Member, !tracker.HasBegun, e);
    }

    private string Explain(Exception e)
    {
        var text = e.InnerException is { } inner && inner.Message != e.Message ? $"{e.Message} ({inner.Message})" : e.Message;
        return (e as HttpRequestException)?.HttpRequestError switch
        {
            HttpRequestError.SecureConnectionError => $"no TLS connection: {(e.InnerException ?? e).Message} Does ca=PATH name the authority "
                + "of the member's certificate, and does that certificate name this host?",
            HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError => text,
            // A TLS server closes a plain connection, and the exception for that depends on the timing. A member that has answered before does not use TLS.
            _ when e is HttpRequestException or IOException && !_options.UsesTls && _clusterId == 0 =>
                $"{text}; if it speaks TLS: add ca=PATH to --cluster-store",
            _ => text,
        };
    }

    private void CheckHeader(EtcdEndpoint endpoint, ResponseHeader header, long knownRevision)
    {
        if (_clusterId == 0)
            _clusterId = header.ClusterId;
        if (header.ClusterId != _clusterId)
        {
            SwitchCluster(endpoint, header);
            return;
        }
        _otherClusterIds.Clear();
        // Whichever member answers, a later request sees the same or a later revision, unless etcd has lost some.
        if (header.Revision < knownRevision)
        {
            _revision = header.Revision;
            RolledBack?.Invoke($"etcd {endpoint}: its revision went back from {knownRevision} to {header.Revision}: was it restored from a backup?");
        }
        else if (header.Revision > _revision)
        {
            _revision = header.Revision;
        }
    }

    /// <summary>Follows a restore that gave etcd a new cluster id, as another <c>--initial-cluster-token</c> or other peer URLs do.</summary>
    /// <remarks>A majority of the members must have that id. One member that was reset alone would otherwise split the agents between two stores.</remarks>
    /// <exception cref="EtcdException">No majority has answered with that id yet.</exception>
    private void SwitchCluster(EtcdEndpoint endpoint, ResponseHeader header)
    {
        _otherClusterIds[endpoint] = header.ClusterId;
        if (_otherClusterIds.Values.Count(id => id == header.ClusterId) <= MemberCount / 2)
        {
            throw new EtcdException(endpoint, $"it belongs to etcd cluster {header.ClusterId:x}, but the member asked before belongs to {_clusterId:x}: "
                + "--cluster-store must name the members of one cluster; after a restore, start a majority of them",
                EtcdFault.Member, isKnownNotApplied: false);
        }
        var formerId = _clusterId;
        (_clusterId, _revision) = (header.ClusterId, header.Revision);
        _otherClusterIds.Clear();
        RolledBack?.Invoke($"etcd {endpoint}: its cluster id changed from {formerId:x} to {_clusterId:x}: was it restored from a backup?");
    }

    private CancellationTokenSource WithTimeout(TimeSpan limit, CancellationToken token, out CancellationTokenSource timer)
    {
        timer = new CancellationTokenSource(limit, _time);
        return CancellationTokenSource.CreateLinkedTokenSource(timer.Token, token);
    }
}
