using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Detects a MAC that a chained CNI plugin, such as <c>tuning</c>, sets on a pod's interface. These plugins run right after Fabric's ADD, and nothing
/// else reports the new MAC.
/// </summary>
/// <remarks>Lives on the event loop. CHECK finds later changes.</remarks>
public sealed class MacWatcher(IKernel kernel, IEntityHost host, TimeProvider time, IPortDriverObserver observer)
{
    /// <summary>Far longer than a plugin chain runs, but limited, because the watch keeps a deleted pod's namespace alive.</summary>
    private static readonly TimeSpan WatchDuration = TimeSpan.FromSeconds(10);

    private readonly Dictionary<AttachmentId, CancellationTokenSource> _watches = [];

    /// <summary>Starts the watch. Once this has completed, no change is missed.</summary>
    /// <param name="forwarding">Completes when the pod's port forwards. The watch is opened at once, but read only after that.</param>
    /// <exception cref="KernelException">The pod's namespace can't be watched.</exception>
    public async Task WatchAsync(DriverRequest request, DriverCall.Plumb call, Sandbox sandbox, Task forwarding, CancellationToken cancellationToken)
    {
        var macs = await kernel.WatchMacAsync(call.Attachment, sandbox, cancellationToken);
        try
        {
            await forwarding;
        }
        finally
        {
            // The watch is disposed only when its enumeration ends. So enumerate it even after a failure, and then cancel at once.
            _ = ReadAsync(request, call, macs);
            if (!forwarding.IsCompletedSuccessfully)
                Stop(call.Attachment);
        }
    }

    /// <summary>Called when the attachment is being removed. Releases its namespace.</summary>
    public void Stop(AttachmentId attachment)
    {
        if (_watches.Remove(attachment, out var watch))
            watch.Cancel();
    }

    private async Task ReadAsync(DriverRequest request, DriverCall.Plumb call, IAsyncEnumerable<MacAddress> macs)
    {
        Stop(call.Attachment);
        using var deadline = new CancellationTokenSource(WatchDuration, time);
        _watches[call.Attachment] = deadline;
        try
        {
            await foreach (var mac in macs.WithCancellation(deadline.Token))
                host.Tell(request.From, new Port.Command.LearnMac(call.Attempt, mac), request.Correlation, request.Causation);
        }
        catch (OperationCanceledException)
        {
            // The watch has expired, or the attachment is being removed.
        }
        catch (Exception e)
        {
            observer.UnexpectedFailure(call.Attachment, e);
        }
        finally
        {
            if (_watches.TryGetValue(call.Attachment, out var latest) && latest == deadline)
                _watches.Remove(call.Attachment);
        }
    }
}
