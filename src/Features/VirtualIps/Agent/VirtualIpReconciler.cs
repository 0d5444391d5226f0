using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Announces the virtual IPs that one protocol's announcer selects for this node. A node that can't forward withdraws them all.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class VirtualIpReconciler(
    NodeName self, IAddressAssignments assignments, IVirtualIpAnnouncer announcer, AddressWatch watch, WorkQueues queues, ILogger<VirtualIpReconciler> log)
{
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    // The backoff stays short, because each pass also renews the addresses.
    private readonly WorkQueue _queue = queues.Create(new("virtual-ips") { Applies = "virtual IPs", MinBackoff = RetryAfter, MaxBackoff = 2 * RetryAfter });

    private bool _hasRead;

    public ImmutableArray<IpAddress> Announced { get; private set; } = [];

    public string? Fault { get; private set; }

    /// <summary>Called when the node's addresses may have been changed externally.</summary>
    /// <remarks>It ends a backoff, because a withdrawal must not wait.</remarks>
    public void Wake() => _queue.Retry();

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(ReconcileAsync, cancellationToken);

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        // An earlier agent may have left addresses. They are kept if the cluster is unreachable and this node may announce at all.
        if (!_hasRead && await ReadAsync(cancellationToken) is { } readFault)
            return ResultOf(readFault);
        var wanted = watch.FilterAnnounceable(assignments.State is { } state ? announcer.Select(state, self) : Announced);
        if (wanted.IsEmpty && Announced.IsEmpty)
            return WorkResult.Done;
        // After a start or a pause, another node may own the addresses, so they are not announced until a probe round has completed.
        if (!wanted.IsEmpty && !watch.IsUpToDate)
            return WorkResult.ContinueAfter(RetryAfter);
        return await AnnounceAsync(wanted, cancellationToken) is { } fault ? ResultOf(fault) : WorkResult.RequeueAfter(RenewInterval);
    }

    /// <summary>No failure is fatal, because attaching pods does not depend on this.</summary>
    /// <remarks>A lasting one, such as a missing interface, is no lag: it has its own condition, and the other addresses are in effect.</remarks>
    private static WorkResult ResultOf(KernelException fault) => fault.IsTransient ? WorkResult.FailedIf(fault.Message) : WorkResult.RequeueAfter(RetryAfter);

    private async Task<KernelException?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            (Announced, _hasRead) = (await announcer.ReadAsync(cancellationToken), true);
            SetFault(null);
            return null;
        }
        catch (KernelException e)
        {
            SetFault(e);
            return e;
        }
    }

    private async Task<KernelException?> AnnounceAsync(ImmutableArray<IpAddress> wanted, CancellationToken cancellationToken)
    {
        var fault = (KernelException?)null;
        try
        {
            await announcer.AnnounceAsync(wanted, assignments.State, cancellationToken);
        }
        catch (KernelException e)
        {
            fault = e;
        }
        foreach (var address in wanted.Except(Announced))
            log.LogInformation("this node announces {Address} now: {Reason}", address, assignments.State?.ByAddress.GetValueOrDefault(address)?.Reason);
        // After a transient failure, the host may still have the addresses that should have been removed.
        var leftover = fault?.IsTransient == true ? Announced.Except(wanted).ToImmutableArray() : [];
        foreach (var address in Announced.Except(wanted).Except(leftover))
            log.LogInformation("this node no longer announces {Address}: {Reason}",
                address, watch.WithdrawReason ?? assignments.State?.ByAddress.GetValueOrDefault(address)?.Reason ?? "it was released");
        Announced = [.. wanted, .. leftover];
        SetFault(fault);
        return fault;
    }

    private void SetFault(KernelException? fault)
    {
        if (fault is not null && fault.Message != Fault)
            log.LogWarning("this node failed to {Operation}: {Reason}", fault.Operation, fault.Message);
        Fault = fault?.Message;
    }
}
