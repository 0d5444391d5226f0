using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Kubernetes;

/// <summary>One list and one watch of a kind, which feed any number of <see cref="SharedInformer{T, TCached}"/>. It runs while one of them does.</summary>
/// <remarks>
/// Only the version of each object is kept here. So an informer that starts later needs another list, of which the others see only what has changed.
/// Use it from one event loop only.
/// </remarks>
public sealed class SharedWatch<T>
    where T : class, IApiObject
{
    private readonly Informer<T, Entry> _source;
    private readonly List<IWatchSubscriber<T>> _subscribers = [];

    /// <summary>Raised when a subscriber starts or stops.</summary>
    private readonly ChangeSignal _subscribersChanged = new();

    /// <summary>The subscribers that were there when the last list began.</summary>
    private IWatchSubscriber<T>[] _fed = [];

    private ObjectQuery _query = ObjectQuery.All;
    private bool _isRunning;

    public SharedWatch(IKubernetesApi api, ResourceKind<T> kind, TimeProvider time, ILogger log, Func<double>? jitter = null)
    {
        Kind = kind;
        _source = new(api, kind, _query, Project, time, log, jitter) { OnChanged = Deliver, OnListed = () => PublishStatus(isListed: true) };
    }

    public ResourceKind<T> Kind { get; }

    private ObjectQuery NeededQuery => _subscribers.Select(subscriber => subscriber.Query).Distinct().ToArray() is [var common] ? common : ObjectQuery.All;

    private bool NeedsList => _subscribers.Except(_fed).Any() || NeededQuery != _query;

    /// <summary>The first subscriber's call runs the watch. When that is cancelled, another one resumes it.</summary>
    internal async Task FeedAsync(IWatchSubscriber<T> subscriber, CancellationToken cancellationToken)
    {
        var runsWatch = false;
        _subscribers.Add(subscriber);
        _subscribersChanged.Raise();
        try
        {
            // Informers that start together share their first list.
            await Task.Yield();
            await _subscribersChanged.UntilAsync(() => !_isRunning, cancellationToken);
            _isRunning = runsWatch = true;
            while (true)
                await WatchUntilListIsNeededAsync(cancellationToken);
        }
        finally
        {
            _isRunning &= !runsWatch;
            _subscribers.Remove(subscriber);
            _fed = [.. _fed.Where(other => other != subscriber)];
            _subscribersChanged.Raise();
        }
    }

    private Task WatchUntilListIsNeededAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (NeedsList)
        {
            (_fed, _query) = ([.. _subscribers], NeededQuery);
            _source.Reset(_query);
        }
        return TaskGroup.RunAsync(token =>
        [
            _source.RunAsync(token), _source.Changed.SubscribeAsync(() => PublishStatus(isListed: false), token),
            _subscribersChanged.UntilAsync(() => NeedsList, token),
        ], cancellationToken);
    }

    private Entry Project(T source)
    {
        var version = source.Metadata.ResourceVersion;
        var newcomers = Array.FindAll(_fed, subscriber => !subscriber.HasSynced);
        var isOnlyForNewcomers = newcomers.Length > 0 && version is not null && _source.Objects.GetValueOrDefault(ObjectKey.Of(source))?.Version == version;
        var receivers = isOnlyForNewcomers ? newcomers : _fed;
        return new Entry(version) { Projections = Array.ConvertAll(receivers, subscriber => (subscriber, subscriber.Project(source))) };
    }

    /// <param name="entry">Null if the object was deleted.</param>
    private void Deliver(ObjectKey key, Entry? entry)
    {
        foreach (var (subscriber, projection) in entry?.Projections ?? Array.ConvertAll(_fed, subscriber => (subscriber, (object?)null)))
            subscriber.Apply(key, projection);
        entry?.Projections = [];
    }

    private void PublishStatus(bool isListed)
    {
        foreach (var subscriber in _fed)
            subscriber.SetStatus(isListed || subscriber.HasSynced, _source.Fault);
    }

    private sealed class Entry(string? version)
    {
        public string? Version => version;

        /// <summary>What has not been delivered yet, because its list is incomplete.</summary>
        public required (IWatchSubscriber<T> Subscriber, object? Projection)[] Projections { get; set; }
    }
}
