using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>Distributes the changes of a key range from one gRPC watch stream to all local watches in that range.</summary>
/// <remarks>
/// <para>
/// When the stream ends or its member fails, the feed resumes at once on the next member, from the next revision. It does not use <c>progress_notify</c>,
/// because etcd before 3.4.25 may report a revision that it has not delivered yet. If the next revision was compacted meanwhile, the consumers read again.
/// </para>
/// <para>Used on the store's event loop.</para>
/// </remarks>
/// <param name="failsOnInterruption">
/// Whether any interruption fails the watches, because their consumers infer expiry from missing changes. Deletions are then delivered too.
/// </param>
internal sealed class EtcdFeed(EtcdClient client, TimeProvider time, ByteString key, ByteString rangeEnd, bool failsOnInterruption)
{
    /// <summary>The pause between a failed request and the next one.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly List<EtcdWatch> _watches = [];
    private readonly ChangeSignal _changed = new();
    private CancellationTokenSource? _request;
    private EtcdEndpoint? _member;
    private string? _restartReason;

    /// <summary>The first revision that has not been delivered yet.</summary>
    public long NextRevision { get; private set; }

    /// <returns>Null if the feed is already past <paramref name="fromRevision"/>. The caller must read again.</returns>
    public EtcdWatch? Add(ByteString prefix, long fromRevision)
    {
        if (_watches.Count == 0)
            NextRevision = fromRevision;
        if (fromRevision < NextRevision)
            return null;
        var watch = new EtcdWatch(prefix, isLatestOnly: failsOnInterruption);
        _watches.Add(watch);
        _changed.Raise();
        return watch;
    }

    public void Remove(EtcdWatch watch)
    {
        if (_watches.Remove(watch) && _watches.Count == 0)
            _request?.Cancel();
    }

    /// <summary>Restarts the watch stream if it uses a member on which another request has failed.</summary>
    public void OnMemberFailed(EtcdEndpoint member)
    {
        if (member == _member)
            Restart("it no longer answers");
    }

    /// <summary>Ends the present request, which counts as an interruption.</summary>
    public void Restart(string reason)
    {
        _restartReason = reason;
        _request?.Cancel();
    }

    /// <summary>Ends all watches, because there is no revision to resume from.</summary>
    public void Invalidate() => End(watch => watch.Invalidate());

    public void Fail(JournalException failure) => End(watch => watch.Fail(failure));

    /// <summary>Runs until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var failures = 0;
        var hasNewToken = false;
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await _changed.UntilAsync(() => _watches.Count > 0, cancellationToken);
                await ListenAsync(() => (failures, hasNewToken) = (0, false), cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (EtcdException e) when (e.Fault == EtcdFault.Token && !hasNewToken)
            {
                // Nothing has been missed: the next request begins where this one would have.
                client.InvalidateToken();
                hasNewToken = true;
            }
            catch (EtcdException e)
            {
                client.FailOver(e.Endpoint);
                if (failsOnInterruption || ++failures >= Math.Max(2, client.MemberCount) || e.Fault != EtcdFault.Member)
                    Fail(new JournalException("watch", e.Message, isTransient: true, e));
                await NoThrow.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    /// <summary>Runs one watch stream until no watch is left.</summary>
    /// <exception cref="EtcdException">The stream ended for another reason.</exception>
    private async Task ListenAsync(Action onResponse, CancellationToken cancellationToken)
    {
        using var request = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var member = client.Current;
        (_request, _member, _restartReason) = (request, member, null);
        try
        {
            using var watch = await client.WatchAsync(member, CreateWatchRequest(), request.Token);
            while (await watch.NextAsync(request.Token) is { } response)
            {
                Dispatch(member, response);
                onResponse();
            }
            throw WatchError(member, "it ended the watch");
        }
        catch (OperationCanceledException) when (request.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_restartReason is { } reason)
                throw WatchError(member, reason);
        }
        finally
        {
            (_request, _member) = (null, null);
        }
    }

    private WatchCreateRequest CreateWatchRequest()
    {
        var create = new WatchCreateRequest { Key = key, RangeEnd = rangeEnd, StartRevision = NextRevision };
        if (!failsOnInterruption)
            create.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        return create;
    }

    private void Dispatch(EtcdEndpoint member, WatchResponse response)
    {
        if (response.Canceled && response.CompactRevision > 0)
        {
            Invalidate();
            return;
        }
        if (response.Canceled)
            throw EtcdErrors.FromWatchCancel(member, response.CancelReason.Length > 0 ? response.CancelReason : "it cancelled the watch");
        foreach (var e in response.Events)
        {
            NextRevision = Math.Max(NextRevision, e.Kv.ModRevision + 1);
            foreach (var watch in _watches.Where(w => w.Matches(e.Kv)))
                watch.Enqueue(e);
        }
        if (_watches.RemoveAll(w => w.HasEnded) > 0 && _watches.Count == 0)
            _request?.Cancel();
    }

    private void End(Action<EtcdWatch> end)
    {
        _watches.ForEach(end);
        _watches.Clear();
        _request?.Cancel();
    }

    private static EtcdException WatchError(EtcdEndpoint member, string message) => new(member, message, EtcdFault.Member, isKnownNotApplied: true);
}
