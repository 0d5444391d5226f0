using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>Watches leases in the store, updates a <see cref="LeaseObserver"/>, and signals relevant changes.</summary>
/// <param name="onFailure">Receives the reason when the watch starts to fail.</param>
internal sealed class LeaseWatcher(IClusterStore store, string prefix, TimeProvider time, Action<string> onFailure)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly FailureStreak _failures = new();

    public LeaseWatcher(IClusterStore store, string prefix, TimeProvider time, ILogger log)
        : this(store, prefix, time, reason => log.LogWarning("leases can't be watched: {Reason}", reason))
    {
    }

    public LeaseObserver Observer { get; } = new(time);

    /// <summary>Raised at changes other than plain renewals. Callers must time the expiry themselves.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Runs until cancelled, and then returns.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await foreach (var changes in store.WatchLeasesAsync(prefix, cancellationToken))
                {
                    _failures.Reset();
                    if (Observer.Apply(changes))
                        Changed.Raise();
                }
            }
            catch (JournalException e)
            {
                Observer.Invalidate();
                if (_failures.RecordFailure())
                    onFailure(e.Message);
                await NoThrow.Delay(RetryAfter, time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }

    /// <summary>Waits for a change after the change count <c>seen</c>, or until <paramref name="timeout"/> has passed.</summary>
    public Task WaitAsync(long seen, TimeSpan? timeout, CancellationToken cancellationToken) => Changed.WaitAsync(seen, timeout, time, cancellationToken);
}
