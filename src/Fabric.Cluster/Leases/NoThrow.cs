using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Async helpers that return on cancellation instead of throwing, for loops that normally end that way.</summary>
public static class NoThrow
{
    public static async Task Delay(TimeSpan duration, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Delay(duration, time, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return;
        }
    }

    /// <summary>Raises <paramref name="target"/> now and after each change of <paramref name="source"/>.</summary>
    public static async Task ForwardAsync(this ChangeSignal source, ChangeSignal target, CancellationToken cancellationToken)
    {
        try
        {
            await source.SubscribeAsync(target.Raise, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }
}
