using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Datapath.Drivers;

/// <summary>The OVSDB half of <see cref="OvsSwitch"/>: the session, and the bridge's ports as it reports them. Lives on the event loop.</summary>
internal sealed class SwitchDatabase(string database, TimeProvider time)
{
    private OvsdbSubscription? _changes;
    private BridgeSetup? _setup;
    private long _removalConfig; // The next_cfg number of the last port removal.
    private bool _wasLost;

    public Action? Changed { get; set; }

    /// <summary>Null before the first connection.</summary>
    public OpenVSwitchDatabase? Session { get; private set; }

    /// <summary>
    /// False from a lost session until the next <see cref="OpenAsync"/>, although the client may have reconnected before the loop saw the loss.
    /// </summary>
    public bool IsOpen => !_wasLost && Session is { Monitor.IsCurrent: true };

    public SwitchPorts? Ports { get; private set; }

    public BridgeEvent.BridgeConfigured? Bridge { get; set; }

    public string? BridgeDrift { get; private set; }

    public async Task OpenAsync(string bridge, CancellationToken cancellationToken)
    {
        if (Session is null)
        {
            Session = await OpenVSwitchDatabase.ConnectAsync(database, time, null, cancellationToken);
            Ports = new SwitchPorts(bridge);
            _changes = Session.Monitor.Subscribe(16_384);
            _ = MonitorAsync(_changes);
        }
        await Session.Client.WaitConnectedAsync(cancellationToken);
        await Session.Monitor.WaitAsync(_ => Session.Monitor.IsCurrent ? Session : null, cancellationToken);
        Drain();
        _wasLost = false;
    }

    public async Task SetUpAsync(BridgeSetup setup, SwitchTakeOver? takeOver, CancellationToken cancellationToken)
    {
        // Suspend drift detection, so that the setup's own changes are not reported as a fault.
        _setup = null;
        await RunAsync($"set up bridge {Bridge!.Bridge}", async db =>
        {
            if (takeOver is not null)
                await takeOver(db, cancellationToken);
            await setup.ApplyAsync(db, cancellationToken);
        });
        _setup = setup;
        Drain();
        if ((BridgeDrift = setup.FindDrift(Session!.Monitor.Snapshot)) is { } fault)
            throw new SwitchException($"set up bridge {Bridge.Bridge}", fault, isTransient: true);
    }

    public Task RefreshAsync(CancellationToken cancellationToken) => RunAsync("read the bridge's ports", async db =>
    {
        await db.RefreshAsync(cancellationToken);
        Drain();
    });

    public async Task<ImmutableArray<string>> ReadPortRecordsAsync(string bridge, CancellationToken cancellationToken)
    {
        try
        {
            await OpenAsync(bridge, cancellationToken);
            return [.. Session!.Monitor.Snapshot["Port"].Values
                .Where(p => p["external_ids"][ExternalIds.Owner]?.AsString() == bridge)
                .Select(p => p["external_ids"][ExternalIds.Record]?.AsString())
                .OfType<string>()];
        }
        catch (OvsdbException e)
        {
            throw new SwitchException("read the ports' records", e.Message, e.IsTransient, e);
        }
    }

    public ImmutableSortedSet<string> ForeignPorts => Session is { View: var view } && Bridge is { Bridge: var bridge }
        ? [.. view.PortsOf(bridge)
            .Where(p => p.Name != bridge && p.ExternalIds.GetValueOrDefault(ExternalIds.Owner) != bridge)
            .Select(p => p.Name)]
        : [];

    public async Task<ImmutableSortedDictionary<InterfaceName, string>> AddPortsAsync(
        ImmutableArray<DesiredPort> ports, CancellationToken cancellationToken)
    {
        var refused = ImmutableSortedDictionary<InterfaceName, string>.Empty;
        await RunAsync($"add {ports.Length} ports", async db =>
        {
            // A queued OVSDB update may show that a name is taken.
            Drain();
            refused = ports.Where(p => Ports!.IsTaken(p.Name)).ToImmutableSortedDictionary(p => p.Name, p =>
                $"Open vSwitch has a port {p.Name} that Fabric did not create; remove it (ovs-vsctl del-port {p.Name})");
            ImmutableArray<PortSpec> missing =
                [.. ports.Where(p => !refused.ContainsKey(p.Name) && !Ports!.ByName.ContainsKey(p.Name)).Select(SpecOf)];
            if (missing.IsEmpty)
                return;
            try
            {
                await db.AddPortsAsync(Bridge!.Bridge, missing, cancellationToken);
            }
            catch (OvsdbException e) when (e.Code == OvsdbErrorCode.ConstraintViolation)
            {
                // Another client has taken a name since OVSDB last reported. The next attempt sees its port.
                throw new SwitchException($"add {ports.Length} ports", e.Message, isTransient: true, e);
            }
            Drain();
        });
        return refused;
    }

    public Task RemovePortsAsync(ImmutableArray<InterfaceName> ports, CancellationToken cancellationToken) => RunAsync(
        $"remove {ports.Length} ports", async db =>
        {
            foreach (var name in ports)
            {
                if (db.Monitor.Snapshot["Port"].FirstOrDefault(p => p.Value["name"].Text == name.Value) is not { Value: not null } row
                    || row.Value["external_ids"][ExternalIds.Owner]?.AsString() != Bridge!.Bridge)
                    continue;
                // The userspace datapath stalls at each removal, so wait for one before the next is sent. The last one needs no wait,
                // because its flows are gone already.
                if (_removalConfig > 0)
                    await db.WaitAppliedAsync(_removalConfig, cancellationToken);
                _removalConfig = await db.CommitAsync(OpenVSwitchTransactions.RemovePort(Bridge.Bridge, row.Key), cancellationToken);
            }
            Drain();
        });

    public async Task<bool> SyncBfdPortsAsync(ImmutableArray<BfdPath> paths, CancellationToken cancellationToken)
    {
        var isDone = false;
        await RunAsync($"watch {paths.Length} paths", async db =>
        {
            Drain();
            isDone = await new BfdPorts(db, Bridge!).ReconcileAsync(paths, cancellationToken);
            Drain();
        });
        return isDone;
    }

    public void StopMonitoring() => _changes?.Dispose();

    public async Task RunAsync(string operation, Func<OpenVSwitchDatabase, Task> work)
    {
        if (Session is null)
            throw new SwitchException(operation, "not connected to Open vSwitch's database", isTransient: true);
        try
        {
            await work(Session);
        }
        catch (OvsdbException e)
        {
            throw new SwitchException(operation, e.Message, e.IsTransient || e.IsOutcomeUnknown, e);
        }
    }

    private PortSpec SpecOf(DesiredPort port)
    {
        var ids = ImmutableSortedDictionary<string, string>.Empty
            .Add(ExternalIds.Owner, Bridge!.Bridge)
            .Add(ExternalIds.Attachment, port.Attachment.ToString())
            .Add(ExternalIds.AttachedMac, port.Mac.ToString());
        if (port.Pod is { } pod)
        {
            ids = ids.Add(ExternalIds.PodNamespace, pod.Namespace).Add(ExternalIds.PodName, pod.Name)
                .Add(ExternalIds.PodUid, pod.Uid);
        }
        return new PortSpec(port.Name.Value)
        {
            OfPortRequest = port.OfPort.Value,
            PortExternalIds = ids.Add(ExternalIds.Record, port.Record),
            InterfaceExternalIds = ids,
        };
    }

    private async Task MonitorAsync(OvsdbSubscription changes)
    {
        // Operations call Drain themselves. This loop handles the updates that arrive between them.
        while (await changes.Events.WaitToReadAsync())
            Drain();
    }

    /// <summary>Applies all queued OVSDB updates. A commit's updates are queued by the time it completes.</summary>
    private void Drain()
    {
        if (_changes is null)
            return;
        var (hasUpdates, affectsSetup) = (false, false);
        while (_changes.Events.TryRead(out var update))
        {
            hasUpdates = true;
            affectsSetup |= update is not OvsdbMonitorEvent.Changed rows || rows.Changes.Any(change => _setup?.IsAffectedBy(change) == true);
            switch (update)
            {
                case OvsdbMonitorEvent.Initial initial:
                    Ports!.Reset(initial.Snapshot);
                    break;
                case OvsdbMonitorEvent.Changed changed:
                    Ports!.Apply(changed.Changes);
                    break;
                case OvsdbMonitorEvent.Resynchronised resynchronised:
                    Ports!.Reset(resynchronised.Snapshot);
                    break;
                case OvsdbMonitorEvent.Lagged:
                    Ports!.Reset(Session!.Monitor.Snapshot);
                    break;
                case OvsdbMonitorEvent.ConnectionLost:
                    _wasLost = true;
                    break;
            }
        }
        if (affectsSetup)
            BridgeDrift = _setup?.FindDrift(Session!.Monitor.Snapshot);
        if (hasUpdates)
            Changed?.Invoke();
    }
}
