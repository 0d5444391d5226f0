using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Node.Base;
using Fabric.Node.Endpoints;

namespace Fabric.Node.Addresses;

/// <summary>Has the machine answer for the cluster's addresses that are placed at this node, and for no others.</summary>
/// <remarks>
/// The kernel lets go of them by itself if nobody renews them. So a restart of the agent costs nothing, and a dead one can't keep them for ever. Lives on
/// the event loop.
/// </remarks>
internal sealed class AddressKeeper(NodeName self, IAddressPlaces places, IFloatingAddresses floating, AddressWatch watch, TimeProvider time,
    AgentLog log) : IAgentPart, IFactSource, IMetricSource
{
    private static readonly TimeSpan RenewEvery = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly AsyncSignal _woken = new();
    private ImmutableArray<IpAddress> _held = [];
    private string? _fault;

    /// <summary>Called when others may have changed the node's addresses.</summary>
    public void Wake() => _woken.Set();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        watch.Changed += Wake;
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await TaskGroup.RunAsync([watch.RunAsync(term.Token), FollowAsync(term.Token), KeepAsync(term.Token)], term);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public NodeFacts AddTo(NodeFacts facts) => facts.WithConditions(_fault);

    public Task CollectAsync(NodeMetrics metrics, NodeFacts facts, CancellationToken cancellationToken)
    {
        metrics.Set("fabric_addresses_answered", "Virtual IPs that this node announces.", _held.Length);
        metrics.Set("fabric_addresses_unanswered", "Allocated virtual IPs that no node announces.",
            facts.Cluster?.AddressPlaces?.Places.Values.Count(p => p.Node is null) ?? 0);
        return Task.CompletedTask;
    }

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        AddressPlaces.State? before = null;
        while (true)
        {
            var seen = places.Changes.Count;
            if (!ReferenceEquals(places.State, before))
                Wake();
            before = places.State;
            await places.Changes.WaitAsync(seen, cancellationToken);
        }
    }

    private async Task KeepAsync(CancellationToken cancellationToken)
    {
        // An earlier agent may have left some. They stay if the cluster can't be asked, and this node may answer at all.
        _held = await ReadAsync(cancellationToken);
        if (!_held.IsEmpty && places.State is null)
            await _woken.WaitAsync(RenewEvery, time, cancellationToken);
        while (true)
        {
            var wanted = watch.Trouble is not null ? [] : places.State?.At(self) ?? _held;
            if (wanted.IsEmpty && _held.IsEmpty)
                await _woken.WaitAsync(cancellationToken);
            // Another node may have them by now, and its neighbours must not hear that they are here again.
            else if (!wanted.IsEmpty && !watch.IsUpToDate)
                await _woken.WaitAsync(RetryAfter, time, cancellationToken);
            else
                await _woken.WaitAsync(await HoldAsync(wanted, cancellationToken) ? RenewEvery : RetryAfter, time, cancellationToken);
        }
    }

    private async Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var held = await floating.ReadAsync(cancellationToken);
                Note(null);
                return held;
            }
            // Whatever the reason, pods are attached without this.
            catch (KernelException e)
            {
                Note(e);
                await Task.Delay(RetryAfter, time, cancellationToken);
            }
        }
    }

    private async Task<bool> HoldAsync(ImmutableArray<IpAddress> wanted, CancellationToken cancellationToken)
    {
        var fault = (KernelException?)null;
        try
        {
            // Without the cluster's state, the interfaces and ports that an earlier agent has set must stay.
            await (places.State is null && !wanted.IsEmpty ? floating.RenewAsync(AddressPlaces.HeldAtMost, cancellationToken)
                : floating.HoldAsync([.. wanted.Select(a => new VirtualIp(a, places.State!.Places[a].Binding))], AddressPlaces.HeldAtMost, cancellationToken));
        }
        catch (KernelException e)
        {
            fault = e;
        }
        foreach (var address in wanted.Except(_held))
            log.Info($"this node answers for {address} now: {places.State?.Places.GetValueOrDefault(address)?.Reason}");
        // After a failure that passes, the machine may still have what was to go.
        var left = fault?.IsTransient == true ? _held.Except(wanted).ToImmutableArray() : [];
        foreach (var address in _held.Except(wanted).Except(left))
            log.Info($"this node does not answer for {address} any more: {watch.Trouble ?? places.State?.Places.GetValueOrDefault(address)?.Reason ?? "nobody has it"}");
        _held = [.. wanted, .. left];
        Note(fault);
        return fault is null;
    }

    private void Note(KernelException? fault)
    {
        if (fault is not null && fault.Message != _fault)
            log.Warn(fault.Message);
        _fault = fault?.Message;
    }
}
