namespace Fabric.Actors;

/// <summary>Waits that can be cancelled, and complete on the event loop.</summary>
/// <remarks>
/// <c>Task.WaitAsync</c> completes on the thread pool if its task runs continuations asynchronously, which would make simulations nondeterministic.
/// </remarks>
public static class LoopWait
{
    /// <summary>Waits for the source. Cancelling <paramref name="cancellationToken"/> cancels the source too.</summary>
    public static async Task<T> OrCancelledAsync<T>(this TaskCompletionSource<T> source, CancellationToken cancellationToken)
    {
        using (cancellationToken.Register(static s => ((TaskCompletionSource<T>)s!).TrySetCanceled(), source))
            return await source.Task;
    }

    /// <summary>Waits for the source. Cancelling <paramref name="cancellationToken"/> cancels the source too.</summary>
    public static async Task OrCancelledAsync(this TaskCompletionSource source, CancellationToken cancellationToken)
    {
        using (cancellationToken.Register(static s => ((TaskCompletionSource)s!).TrySetCanceled(), source))
            await source.Task;
    }
}
