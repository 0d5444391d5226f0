using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Reconciles the pods' ports on user-managed bridges with their attachments and policies.</summary>
/// <remarks>
/// Lives on the event loop. It acts when OVSDB reports a change, so it also restores ports lost in an Open vSwitch restart. Each repair is
/// journalled. <see cref="LinkReconciler"/> does the same for links. A port whose device is gone is not recreated: its pod is gone, and another component has
/// cleaned up after it.
/// </remarks>
public sealed class UserBridgeReconciler : IAgentPart
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    /// <summary>Short, because pods have no network until their ports are restored after a restart of Open vSwitch.</summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(2);

    /// <summary>A plugin that tears down a pod's network, such as ovs-cni, deletes the port first and the device a moment later.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(200);

    private readonly IUserBridges _bridges;
    private readonly IPortFilters _filters;
    private readonly NodeProjection _projection;
    private readonly IEntityHost _host;
    private readonly ILogger _log;
    private readonly WorkQueue _queue;
    private readonly PolicyFollower? _policies;

    /// <summary>The attachments whose ports were deleted externally and then recreated.</summary>
    private readonly HashSet<AttachmentId> _recreated = [];

    /// <summary>The policies of each attachment when its desired port was last built.</summary>
    private readonly Dictionary<AttachmentId, DesiredFilter> _lastFilters = [];

    private (object? Ports, object? Policies) _lastState;

    /// <param name="policies">Null if policies are off.</param>
    public UserBridgeReconciler(
        IUserBridges bridges, IPortFilters filters, NodeProjection projection, IEntityHost host, WorkQueues queues, ILogger<UserBridgeReconciler> log,
        PolicyFollower? policies = null)
    {
        (_bridges, _filters, _projection, _host, _log, _policies) = (bridges, filters, projection, host, log, policies);
        _queue = queues.Create(new WorkQueueOptions("user-bridges")
        {
            Problem = "the pods' ports on user-managed bridges can't be reconciled; retrying", MaxBackoff = MaxBackoff,
        }, log);
        bridges.Changed = filters.Changed = () => _queue.AddAfter(DebounceDelay);
        projection.Changed += WakeIfPoliciesChanged;
    }

    /// <summary>The desired port for an attachment's state.</summary>
    public DesiredUserPort DesiredPortOf(PortState port)
    {
        var request = port.Request!;
        var filter = _lastFilters[request.Attachment] = DesiredFilterOf(request);
        return new DesiredUserPort(request.HostInterface, request.Attachment, request.Sandbox.Path, request.UserBridge!,
            () => new PortRecord(request, [], UserBridgePort.NoOfPort).Encode())
        {
            IsFiltered = filter.IsUnknown ? null : filter.Filter is not null,
        };
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(ReconcileAsync, cancellationToken);

    /// <summary>Repairs this port.</summary>
    /// <returns>Why it could not be repaired; else null.</returns>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    public async Task<string?> RepairAsync(PortState port, CancellationToken cancellationToken)
    {
        var device = port.Request!.HostInterface;
        if (!(await _bridges.FindMissingDevicesAsync([device], cancellationToken)).IsEmpty)
            return $"{device} and the pod's interface are gone";
        return await EnsureAsync(port.Request.UserBridge!.Database, () => [port], cancellationToken);
    }

    private DesiredFilter DesiredFilterOf(PortEvent.AttachmentRequested request)
    {
        var filter = PortFilter.Of(request, _projection.State.Policies);
        return new DesiredFilter(filter, IsUnknown: filter is null && _policies is { HasSynced: false });
    }

    private void WakeIfPoliciesChanged()
    {
        var state = _projection.State;
        if (ReferenceEquals(state.Ports, _lastState.Ports) && ReferenceEquals(state.Policies, _lastState.Policies))
            return;
        _lastState = (state.Ports, state.Policies);
        if (ReadyPorts().Select(p => p.Request!).Any(r => DesiredFilterOf(r) != _lastFilters.GetValueOrDefault(r.Attachment)))
            _queue.Retry();
    }

    private IEnumerable<PortState> ReadyPorts() =>
        _projection.State.Ports.Values.Where(p => p is { Stage: PortStage.Ready, IsOrphaned: false, Request.UserBridge: not null });

    private IEnumerable<PortState> ReadyPorts(string database) => ReadyPorts().Where(p => p.Request!.UserBridge!.Database == database);

    /// <summary>Detaches attachments whose device is gone and whose port was deleted externally. If the port remains, a DEL may still arrive.</summary>
    private async Task DetachMissingAsync(string database, ImmutableSortedSet<InterfaceName> missing, CancellationToken cancellationToken)
    {
        if (missing.IsEmpty)
            return;
        var remaining = (await _bridges.ReadAsync(database, cancellationToken)).Values.SelectMany(b => b.Devices).ToHashSet(StringComparer.Ordinal);
        foreach (var request in ReadyPorts(database).Select(p => p.Request!)
            .Where(r => missing.Contains(r.HostInterface) && (!remaining.Contains(r.HostInterface.Value) || _recreated.Contains(r.Attachment))))
        {
            _host.Tell(Port.Id(request.Attachment),
                new Port.Command.Detach(request.Attachment, "its device is gone, and its port was deleted"), CorrelationId.None);
        }
    }

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        _recreated.IntersectWith(_projection.State.Ports.Keys);
        foreach (var detached in _lastFilters.Keys.Where(a => !_projection.State.Ports.ContainsKey(a)).ToArray())
            _lastFilters.Remove(detached);
        string? fault = null;
        foreach (var database in _bridges.Databases.Union(ReadyPorts().Select(p => p.Request!.UserBridge!.Database)))
            fault = await ReconcileAsync(database, cancellationToken) ?? fault;
        return fault is null ? WorkResult.RequeueAfter(ResyncInterval) : WorkResult.FailedIf(fault);
    }

    /// <returns>Why something is left to repair, or null.</returns>
    private async Task<string?> ReconcileAsync(string database, CancellationToken cancellationToken)
    {
        try
        {
            // Remove ports left by a crash or another version. A port that is being attached or detached is left to that operation.
            await _bridges.PrunePortsAsync(database, _projection.State.Ports.ContainsKey, cancellationToken);
            var missing = await _bridges.FindMissingDevicesAsync([.. ReadyPorts(database).Select(p => p.Request!.HostInterface)], cancellationToken);
            await DetachMissingAsync(database, missing, cancellationToken);
            return await EnsureAsync(database, () => ReadyPorts(database).Where(p => !missing.Contains(p.Request!.HostInterface)), cancellationToken);
        }
        catch (SwitchException e)
        {
            return e.Message;
        }
    }

    /// <summary>Brings ports, and then the flows of their filter bridges, into the desired state.</summary>
    /// <returns>Why something is left to repair, or null.</returns>
    private async Task<string?> EnsureAsync(string database, Func<IEnumerable<PortState>> ports, CancellationToken cancellationToken)
    {
        var repairs = RecordRepairs(await _bridges.EnsurePortsAsync(database, () => [.. ports().Select(DesiredPortOf)], cancellationToken));
        var fault = repairs.Select(r => r.Fault).OfType<string>().FirstOrDefault();
        foreach (var port in ports().Where(p => !DesiredFilterOf(p.Request!).IsUnknown).ToArray())
        {
            try
            {
                await _filters.ApplyAsync(port.Request!, cancellationToken);
            }
            catch (Exception e) when (e is SwitchException or KernelException)
            {
                // The policies of the other ports must not wait for this one.
                fault ??= e.Message;
            }
        }
        return fault;
    }

    private ImmutableArray<UserPortRepair> RecordRepairs(ImmutableArray<UserPortRepair> repairs)
    {
        foreach (var repair in repairs.Where(r => r.Fault is null))
        {
            if (repair.WasCreated)
                _recreated.Add(repair.Attachment);
            _log.LogWarning("the port of {Attachment} was repaired: {Findings}", repair.Attachment, string.Join(", ", repair.Findings));
            _host.Tell(Port.Id(repair.Attachment), new Port.Command.LinkRepaired(repair.Findings), CorrelationId.None);
        }
        return repairs;
    }

    private readonly record struct DesiredFilter(PortFilter? Filter, bool IsUnknown);
}
