using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>One watch of leases. It buffers the latest change of each lease until the consumer reads it.</summary>
/// <remarks>
/// Missing renewals make a holder look dead, so any interruption fails the watch. When the server closes it normally, it resumes at once from the last
/// resourceVersion. The consumer's idle check detects a resumed watch that delivers nothing. Used on the store's event loop.
/// </remarks>
internal sealed class KubernetesLeaseWatch(IKubernetesApi api, ObjectQuery query, string prefix, string version) : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ChangeSignal _changed = new();
    private readonly Dictionary<string, LeaseChange> _pending = new(StringComparer.Ordinal);
    private JournalException? _failure;
    private string _version = version;

    public string Prefix => prefix;

    /// <summary>The latest resourceVersion that the watch has received.</summary>
    public long LastVersion => JournalFeed.ParseVersion(_version);

    public Task Running { get; private set; } = Task.CompletedTask;

    public void Begin(CancellationToken lifetime) => Running = RunAsync(lifetime);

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

    /// <returns>The changes since the last call, as soon as there are any. Empty if <paramref name="timeout"/> has passed.</returns>
    /// <exception cref="JournalException">The watch was interrupted.</exception>
    public async Task<ImmutableArray<LeaseChange>> NextAsync(TimeProvider time, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await _changed.UntilAsync(() => _pending.Count > 0 || _failure is not null, timeout, time, cancellationToken);
        if (_pending.Count == 0 && _failure is { } failure)
            throw failure;
        ImmutableArray<LeaseChange> taken = [.. _pending.Values.OrderBy(c => c.Name, StringComparer.Ordinal)];
        _pending.Clear();
        return taken;
    }

    private async Task RunAsync(CancellationToken lifetime)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, lifetime);
        try
        {
            while (true)
            {
                var isEmpty = true;
                await foreach (var change in api.WatchAsync(LeaseObject.Resource, query, _version, onAccepted: null, linked.Token))
                {
                    isEmpty = false;
                    Apply(change);
                }
                if (isEmpty)
                    throw new JournalException($"watch leases {prefix}", "the API server closes every watch immediately", isTransient: true);
            }
        }
        catch (OperationCanceledException) when (linked.IsCancellationRequested)
        {
            return;
        }
        catch (KubernetesException e)
        {
            Fail(new JournalException($"watch leases {prefix}", JournalHints.Describe(e, query.Namespace!), isTransient: true, e));
        }
        catch (Exception e)
        {
            Fail(e as JournalException ?? new JournalException($"watch leases {prefix}", e.Message, isTransient: true, e));
        }
    }

    private void Apply(WatchEvent<LeaseObject> change)
    {
        if (change is WatchEvent<LeaseObject>.Bookmark { ResourceVersion: var bookmark })
        {
            _version = bookmark;
            return;
        }
        var (stored, isGone) = change is WatchEvent<LeaseObject>.Deleted gone
            ? (gone.Object, true)
            : (((WatchEvent<LeaseObject>.Upserted)change).Object, false);
        _version = stored.Metadata.ResourceVersion ?? _version;
        if (KubernetesLeaseCodec.Decode(stored) is not { } lease || !lease.Name.StartsWith(prefix, StringComparison.Ordinal))
            return;
        _pending[lease.Name] = new LeaseChange(lease.Name, isGone ? null : lease);
        _changed.Raise();
    }
}
