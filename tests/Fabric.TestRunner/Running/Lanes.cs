namespace Fabric.TestRunner;

/// <summary>Runs items side by side. Whenever there is room, the first item of the list starts that is ready and fits.</summary>
internal static class Lanes
{
    /// <param name="fits">Whether an item may start beside those that run. It must be true if none does.</param>
    public static async Task RunAsync<T>(
        IEnumerable<(T Item, Task Ready)> items, Func<T, IReadOnlyCollection<T>, bool> fits, Func<T, Task> run, CancellationToken cancellationToken)
    {
        var (waiting, running) = (items.ToList(), new List<(T Item, Task Done)>());
        while (waiting.Count + running.Count > 0)
        {
            if (cancellationToken.IsCancellationRequested)
            {
                // They end their processes, which would otherwise outlive the runner.
                await Task.WhenAll(running.Select(each => each.Done));
                cancellationToken.ThrowIfCancellationRequested();
            }
            var fitting = waiting.FindAll(each => fits(each.Item, running.ConvertAll(other => other.Item)));
            if (fitting.FindIndex(each => each.Ready.IsCompleted) is >= 0 and var next)
            {
                running.Add((fitting[next].Item, run(fitting[next].Item)));
                waiting.Remove(fitting[next]);
                continue;
            }
            await ((Task)Task.WhenAny([.. running.Select(each => each.Done), .. fitting.Select(each => each.Ready)]))
                .WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!cancellationToken.IsCancellationRequested && running.FindIndex(each => each.Done.IsCompleted) is >= 0 and var ended)
            {
                await running[ended].Done;
                running.RemoveAt(ended);
            }
        }
    }
}
