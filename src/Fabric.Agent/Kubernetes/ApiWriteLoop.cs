using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Repeats writes to the Kubernetes API: at an interval, or with backoff while they fail. A failure that repeats is logged once.</summary>
public sealed class ApiWriteLoop(TimeSpan interval, TimeProvider time, ILogger log)
{
    private readonly Backoff _backoff = new(TimeSpan.FromMinutes(1));
    private string? _failure;

    /// <param name="tryWrite">Performs the pending writes, and returns false after a failure.</param>
    public async Task RunAsync(Func<Task<bool>> tryWrite, CancellationToken cancellationToken)
    {
        while (true)
            await Task.Delay(await tryWrite() ? interval : _backoff.Next(), time, cancellationToken);
    }

    public void Succeeded() => (_failure, _) = (null, _backoff.Reset());

    public void Failed(string message, KubernetesException cause)
    {
        if (_failure != cause.Reason)
            log.LogWarning("{Problem}: {Reason}", message, cause.Message);
        _failure = cause.Reason;
    }
}
