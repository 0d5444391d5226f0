using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Reconciles the pods' ports on user-managed bridges with their attachments.</summary>
/// <remarks>
/// Lives on the event loop. It acts when OVSDB reports a change, so it also restores ports lost in an Open vSwitch restart. Each repair is
/// journalled. <see cref="LinkReconciler"/> does the same for links. A port whose device is gone is not recreated: its pod is gone, and another component has
/// cleaned up after it.
/// </remarks>
public sealed class UserBridgeReconciler : IAgentPart
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>A plugin that tears down a pod's network, such as ovs-cni, deletes the port first and the device a moment later.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(200);

    private readonly IUserBridges _bridges;
    private readonly NodeProjection _projection;
    private readonly IEntityHost _host;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly AsyncSignal _wake = new();
    private readonly SortedDictionary<string, string> _faults = new(StringComparer.Ordinal);

    /// <summary>The attachments whose ports were deleted externally and then recreated.</summary>
    private readonly HashSet<AttachmentId> _recreated = [];

    public UserBridgeReconciler(IUserBridges bridges, NodeProjection projection, IEntityHost host, TimeProvider time, ILogger<UserBridgeReconciler> log)
    {
        (_bridges, _projection, _host, _time, _log) = (bridges, projection, host, time, log);
        bridges.Changed = _wake.Set;
    }

    /// <summary>The desired port for an attachment's state.</summary>
    public static DesiredUserPort DesiredPortOf(PortState port)
    {
        var request = port.Request!;
        return new DesiredUserPort(request.HostInterface, request.Attachment, request.Sandbox.Path, request.UserBridge!,
            () => new PortRecord(request, [], UserBridgePort.NoOfPort).Encode());
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // After a downgrade and an upgrade, the state may come from an older release's snapshot, in which these ports have only a placeholder network and
        // no bridge. Each port's own event stream still has its bridge, so the port is told to journal it again.
        var lost = _projection.State.Ports
            .Where(p => p.Value.Request is { UserBridge: null, Virtual: { } v } && v.Network == UserBridgePort.PlaceholderNetwork.Network)
            .Select(p => p.Key).ToArray();
        foreach (var attachment in lost)
            _host.Tell(Port.Id(attachment), new RestoreBridge(_projection.State.Ports[attachment].Attempt), CorrelationId.None);
        var isInSync = lost.Length == 0;
        while (true)
        {
            foreach (var database in _bridges.Databases.Union(ReadyPorts().Select(p => p.Request!.UserBridge!.Database)))
                isInSync &= await ReconcileAsync(database, cancellationToken);
            await _wake.WaitAsync(isInSync ? ResyncInterval : RetryDelay, _time, cancellationToken);
            await Task.Delay(DebounceDelay, _time, cancellationToken);
            _recreated.IntersectWith(_projection.State.Ports.Keys);
            isInSync = true;
        }
    }

    /// <summary>Repairs this port.</summary>
    /// <returns>Why it could not be repaired; else null.</returns>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    public async Task<string?> RepairAsync(PortState port, CancellationToken cancellationToken)
    {
        var device = port.Request!.HostInterface;
        return (await _bridges.FindMissingDevicesAsync([device], cancellationToken)).IsEmpty
            ? RecordRepairs(await _bridges.EnsurePortsAsync(port.Request.UserBridge!.Database, () => [DesiredPortOf(port)], cancellationToken))
                .Select(r => r.Fault).OfType<string>().FirstOrDefault()
            : $"{device} and the pod's interface are gone";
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

    /// <returns>False if something is left to repair.</returns>
    private async Task<bool> ReconcileAsync(string database, CancellationToken cancellationToken)
    {
        try
        {
            // Remove ports left by a crash or another version. A port that is being attached or detached is left to that operation.
            await _bridges.PrunePortsAsync(database, _projection.State.Ports.ContainsKey, cancellationToken);
            var missing = await _bridges.FindMissingDevicesAsync([.. ReadyPorts(database).Select(p => p.Request!.HostInterface)], cancellationToken);
            await DetachMissingAsync(database, missing, cancellationToken);
            var repairs = RecordRepairs(await _bridges.EnsurePortsAsync(
                database, () => [.. ReadyPorts(database).Where(p => !missing.Contains(p.Request!.HostInterface)).Select(DesiredPortOf)], cancellationToken));
            Report(database, repairs.Select(r => r.Fault).OfType<string>().FirstOrDefault());
            return repairs.All(r => r.Fault is null);
        }
        catch (SwitchException e)
        {
            Report(database, e.Message);
            return false;
        }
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

    /// <summary>Logs an error once, until it is resolved.</summary>
    private void Report(string database, string? fault)
    {
        if (fault is not null && fault != _faults.GetValueOrDefault(database))
            _log.LogWarning("the pods' ports on user-managed bridges can't be reconciled; retrying: {Reason}", fault);
        if (fault is null)
            _faults.Remove(database);
        else
            _faults[database] = fault;
    }
}
