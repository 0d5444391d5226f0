namespace Fabric.EndToEnd.Incidents;

/// <summary>Repeats a step, with a pause after each. Disposing it lets the current step finish, and throws what a step has thrown.</summary>
internal sealed class BackgroundLoop : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public BackgroundLoop(TimeSpan pause, Func<Task> step) => _running = Task.Run(async () =>
    {
        while (!_stop.IsCancellationRequested)
        {
            await step();
            using var timer = new PeriodicTimer(pause);
            await using var stopping = _stop.Token.Register(timer.Dispose);
            await timer.WaitForNextTickAsync();
        }
    });

    public async ValueTask DisposeAsync()
    {
        using (_stop)
        {
            await _stop.CancelAsync();
            await _running;
        }
    }
}
