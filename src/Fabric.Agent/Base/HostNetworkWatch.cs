using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Base;

/// <summary>Reports changes that other programs make to the host network. Lives on the event loop.</summary>
public sealed class HostNetworkWatch(IKernel kernel, TimeProvider time, ILogger<HostNetworkWatch> log)
{
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Raised when links, addresses, routes, routing rules or nftables rules of this host may have changed.</summary>
    public event Action? Changed;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var loop = SynchronizationContext.Current!;
        var changed = new ChangeSignal();
        _ = WatchAsync();
        while (true)
        {
            await changed.NextAsync(cancellationToken);
            // Handle a burst of changes once.
            await Task.Delay(DebounceDelay, time, cancellationToken);
            Changed?.Invoke();
        }

        async Task WatchAsync()
        {
            try
            {
                await kernel.WatchAsync(() => loop.Post(static signal => ((ChangeSignal)signal!).Raise(), changed), cancellationToken);
            }
            catch (KernelException e)
            {
                log.LogWarning("the host network can't be watched, so its changes are detected after up to a minute: {Reason}", e.Message);
            }
            catch (OperationCanceledException)
            {
                // The agent is stopping.
            }
        }
    }
}
