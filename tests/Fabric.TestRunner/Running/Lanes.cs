namespace Fabric.TestRunner;

/// <summary>Runs a limited number of items at a time. A free lane takes the first item of the list that is ready.</summary>
internal static class Lanes
{
    public static async Task RunAsync<T>(int count, IEnumerable<(T Item, Task Ready)> items, Func<T, Task> run, CancellationToken cancellationToken)
    {
        var (waiting, running) = (items.ToList(), new List<Task>());
        while (waiting.Count + running.Count > 0)
        {
            if (cancellationToken.IsCancellationRequested)
            {
                // They end their processes, which would otherwise outlive the runner.
                await Task.WhenAll(running);
                cancellationToken.ThrowIfCancellationRequested();
            }
            if (running.Count < count && waiting.FindIndex(item => item.Ready.IsCompleted) is >= 0 and var next)
            {
                running.Add(run(waiting[next].Item));
                waiting.RemoveAt(next);
                continue;
            }
            var ended = Task.WhenAny(running.Count < count ? running.Concat(waiting.Select(item => item.Ready)) : running);
            await ((Task)ended).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!cancellationToken.IsCancellationRequested && running.Remove(await ended))
                await await ended;
        }
    }
}
