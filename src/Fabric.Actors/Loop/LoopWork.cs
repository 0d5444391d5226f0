namespace Fabric.Actors;

/// <summary>Runs asynchronous work on an <see cref="EventLoop"/>, or on the loop of the simulation tests.</summary>
public static class LoopWork
{
    /// <summary>Runs <paramref name="work"/> on the loop and completes, off the loop, with its result.</summary>
    public static Task<T> RunAsync<T>(this SynchronizationContext loop, Func<Task<T>> work)
    {
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(static state =>
        {
            var (work, completion) = ((Func<Task<T>>, TaskCompletionSource<T>))state!;
            _ = ForwardAsync(work, completion);
        }, (work, completion));
        return completion.Task;
    }

    /// <summary>Runs <paramref name="work"/> on the loop and completes, off the loop, when it has ended.</summary>
    public static Task RunAsync(this SynchronizationContext loop, Func<Task> work) => loop.RunAsync(async () =>
    {
        await work();
        return true;
    });

    private static async Task ForwardAsync<T>(Func<Task<T>> work, TaskCompletionSource<T> completion)
    {
        try
        {
            completion.TrySetResult(await work());
        }
        catch (OperationCanceledException e)
        {
            completion.TrySetCanceled(e.CancellationToken);
        }
        catch (Exception e)
        {
            completion.TrySetException(e);
        }
    }
}
