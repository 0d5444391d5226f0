using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>One watch of leases. It keeps the last change of each lease until its owner takes them.</summary>
/// <remarks>
/// A watcher of leases takes silence for a dead holder, so every interruption ends the watch with an exception. After the server's regular end,
/// however, the next request begins at once from the last version. If that one brings nothing, the owner's check of the silence tells. Belongs to the
/// store's loop.
/// </remarks>
internal sealed class KubernetesLeaseWatch(IKubernetesApi api, ObjectQuery query, string prefix, string version) : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ChangeSignal _changed = new();
    private readonly Dictionary<string, LeaseChange> _news = new(StringComparer.Ordinal);
    private JournalException? _failure;
    private string _version = version;

    public string Prefix => prefix;

    /// <summary>The newest version of which it knows.</summary>
    public long Seen => JournalFeed.Number(_version);

    public Task Running { get; private set; } = Task.CompletedTask;

    public void Begin(CancellationToken life) => Running = RunAsync(life);

    public void Dispose()
    {
        if (!Running.IsCompleted)
            _stop.Cancel();
    }

    public void Fail(JournalException failure)
    {
        _failure ??= failure;
        _changed.Raise();
    }

    /// <returns>The changes since the last call, as soon as there are any. Empty if <paramref name="atMost"/> has passed.</returns>
    /// <exception cref="JournalException">The watch was interrupted.</exception>
    public async Task<ImmutableArray<LeaseChange>> NextAsync(TimeProvider time, TimeSpan atMost, CancellationToken cancellationToken)
    {
        await _changed.UntilAsync(() => _news.Count > 0 || _failure is not null, atMost, time, cancellationToken);
        if (_news.Count == 0 && _failure is { } failure)
            throw failure;
        ImmutableArray<LeaseChange> taken = [.. _news.Values.OrderBy(c => c.Name, StringComparer.Ordinal)];
        _news.Clear();
        return taken;
    }

    private async Task RunAsync(CancellationToken life)
    {
        using var both = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, life);
        try
        {
            while (true)
            {
                var isEmpty = true;
                await foreach (var change in api.WatchAsync(LeaseObject.Resource, query, _version, accepted: null, both.Token))
                {
                    isEmpty = false;
                    Take(change);
                }
                if (isEmpty)
                    throw new JournalException($"watch leases {prefix}", "the API server ends each watch at once", isTransient: true);
            }
        }
        catch (OperationCanceledException) when (both.IsCancellationRequested)
        {
            return;
        }
        catch (KubernetesException e)
        {
            Fail(new JournalException($"watch leases {prefix}", JournalHints.For(e, query.Namespace!), isTransient: true, e));
        }
        catch (Exception e)
        {
            Fail(e as JournalException ?? new JournalException($"watch leases {prefix}", e.Message, isTransient: true, e));
        }
    }

    private void Take(WatchEvent<LeaseObject> change)
    {
        if (change is WatchEvent<LeaseObject>.Bookmark { ResourceVersion: var bookmark })
        {
            _version = bookmark;
            return;
        }
        var (stored, isGone) = change is WatchEvent<LeaseObject>.Deleted gone
            ? (gone.Object, true)
            : (((WatchEvent<LeaseObject>.Put)change).Object, false);
        _version = stored.Metadata.ResourceVersion ?? _version;
        if (KubernetesLeases.Decode(stored) is not { } lease || !lease.Name.StartsWith(prefix, StringComparison.Ordinal))
            return;
        _news[lease.Name] = new LeaseChange(lease.Name, isGone ? null : lease);
        _changed.Raise();
    }
}
