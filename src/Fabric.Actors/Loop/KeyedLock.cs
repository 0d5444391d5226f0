namespace Fabric.Actors;

/// <summary>Runs one piece of asynchronous work at a time for each key. Lives on the event loop.</summary>
public sealed class KeyedLock<TKey>
    where TKey : notnull
{
    private readonly Dictionary<TKey, TaskCompletionSource> _running = [];

    public async Task<T> RunAsync<T>(TKey key, Func<Task<T>> work)
    {
        while (_running.TryGetValue(key, out var other))
            await other.Task;
        var completion = _running[key] = new TaskCompletionSource();
        try
        {
            return await work();
        }
        finally
        {
            _running.Remove(key);
            completion.SetResult();
        }
    }
}
