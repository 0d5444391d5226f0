using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>Reads the node's present or past state for a request. Any thread.</summary>
public sealed class NodeReader(EventLoop loop, INodeView view, string journalPath, TimeProvider time)
{
    /// <summary>How long a request waits for the event loop.</summary>
    public static TimeSpan LoopTimeout { get; } = TimeSpan.FromSeconds(5);

    public string JournalPath => journalPath;

    public ChangeSignal ClusterChanges => view.ClusterChanges;

    /// <exception cref="TimeoutException">The event loop does not respond.</exception>
    public Task<AgentStatus> ReadAsync(CancellationToken cancellationToken) => OnLoopAsync(() => Task.FromResult(view.Read()), cancellationToken);

    /// <exception cref="TimeoutException">The event loop does not respond.</exception>
    public Task<T> OnLoopAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken) =>
        loop.RunAsync(read).WaitAsync(LoopTimeout, time, cancellationToken);

    /// <param name="at">The value of the parameter <c>at</c>.</param>
    /// <exception cref="AdminException">The value is not a moment that the journal covers.</exception>
    public async Task<T> ReadPastAsync<T>(string at, Func<HistoricalResults, Task<T>> read, CancellationToken cancellationToken)
    {
        if (!EventBound.TryParse(at, time.GetUtcNow(), out var bound))
            throw new AdminException(400, "at must be an event's #ORDERING, a time like 10m ago, 02:55 or 2026-05-04 03:02, or RFC 3339", "at", at);
        try
        {
            await using var history = await NodeHistory.OpenAsync(journalPath, cancellationToken);
            return await read(await HistoricalResults.CreateAsync(history, bound, cancellationToken));
        }
        catch (HistoryException e)
        {
            throw new AdminException(404, e.Message, "at", at);
        }
    }
}
