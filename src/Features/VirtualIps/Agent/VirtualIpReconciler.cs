using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Announces the virtual IPs that one protocol's announcer selects for this node. A node that can't forward withdraws them all.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class VirtualIpReconciler(
    NodeName self, IAddressAssignments assignments, IVirtualIpAnnouncer announcer, AddressWatch watch, TimeProvider time, ILogger<VirtualIpReconciler> log)
{
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly AsyncSignal _wake = new();

    public ImmutableArray<IpAddress> Announced { get; private set; } = [];

    public string? Fault { get; private set; }

    /// <summary>Called when the node's addresses may have been changed externally.</summary>
    public void Wake() => _wake.Set();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // An earlier agent may have left addresses. They are kept if the cluster is unreachable and this node may announce at all.
        Announced = await ReadAsync(cancellationToken);
        if (!Announced.IsEmpty && assignments.State is null)
            await _wake.WaitAsync(RenewInterval, time, cancellationToken);
        while (true)
        {
            var wanted = watch.FilterAnnounceable(assignments.State is { } state ? announcer.Select(state, self) : Announced);
            if (wanted.IsEmpty && Announced.IsEmpty)
                await _wake.WaitAsync(cancellationToken);
            // After a start or a pause, another node may own the addresses, so they are not announced until a probe round has completed.
            else if (!wanted.IsEmpty && !watch.IsUpToDate)
                await _wake.WaitAsync(RetryAfter, time, cancellationToken);
            else
                await _wake.WaitAsync(await AnnounceAsync(wanted, cancellationToken) ? RenewInterval : RetryAfter, time, cancellationToken);
        }
    }

    private async Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var announced = await announcer.ReadAsync(cancellationToken);
                SetFault(null);
                return announced;
            }
            // No failure here is fatal, because attaching pods does not depend on this.
            catch (KernelException e)
            {
                SetFault(e);
                await Task.Delay(RetryAfter, time, cancellationToken);
            }
        }
    }

    private async Task<bool> AnnounceAsync(ImmutableArray<IpAddress> wanted, CancellationToken cancellationToken)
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
        return fault is null;
    }

    private void SetFault(KernelException? fault)
    {
        if (fault is not null && fault.Message != Fault)
            log.LogWarning("this node failed to {Operation}: {Reason}", fault.Operation, fault.Message);
        Fault = fault?.Message;
    }
}
