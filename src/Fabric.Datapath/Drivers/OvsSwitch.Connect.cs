using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Unixctl;

namespace Fabric.Datapath.Drivers;

public sealed partial class OvsSwitch
{
    /// <summary>ovs-vswitchd answers a configuration within milliseconds unless it is not running.</summary>
    private static readonly TimeSpan ConnectWithin = TimeSpan.FromSeconds(10);

    public async Task ConnectAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(ConnectWithin, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            _bridge = bridge;
            await OpenDatabaseAsync(bridge.Bridge, either.Token);
            await HoldKernelFlowsAsync();
            _setup = new BridgeSetup(bridge, SFlowTargets);
            await DatabaseAsync($"set up bridge {bridge.Bridge}", async db =>
            {
                await TakeOver(db, either.Token);
                await _setup.ApplyAsync(db, either.Token);
            });
            Drain();
            if ((BridgeFault = _setup.FaultIn(_db!.Monitor.Snapshot)) is { } fault)
                throw new SwitchException($"set up bridge {bridge.Bridge}", fault, isTransient: true);
            await OpenBridgeAsync(bridge, either.Token);
        }
        catch (OvsdbException e)
        {
            throw new SwitchException("connect to Open vSwitch's database", e.Message, isTransient: true, e);
        }
        catch (OpenFlowException e)
        {
            throw new SwitchException($"connect to bridge {bridge.Bridge}", e.Message, isTransient: true, e);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SwitchException("connect to Open vSwitch",
                $"no answer within {ConnectWithin.TotalSeconds:0} s; is ovs-vswitchd running?", isTransient: true);
        }
    }

    private async Task OpenDatabaseAsync(string bridge, CancellationToken cancellationToken)
    {
        if (_db is null)
        {
            _db = await OpenVSwitchDatabase.ConnectAsync(database, time, null, cancellationToken);
            _ports = new SwitchPorts(bridge);
            _changes = _db.Monitor.Subscribe(16_384);
            _ = FollowAsync(_changes);
        }
        await _db.Client.WaitConnectedAsync(cancellationToken);
        await _db.Monitor.WaitAsync(_ => _db.Monitor.IsCurrent ? _db : null, cancellationToken);
        Drain();
    }

    public Task FlowsRestoredAsync(CancellationToken cancellationToken) => DatabaseAsync("clear flow-restore-wait", async db =>
    {
        await _holding;
        if (await FlowRestoreWait.ClearAsync(db, cancellationToken) is not { } config)
            return;
        // Until ovs-vswitchd has seen it, new connections get no datapath flow. If it dies first, the session is lost anyway.
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await Task.WhenAny(db.WaitAppliedAsync(config, lost.Token), _openFlow!.Disconnected);
        await lost.CancelAsync();
    });

    /// <summary>After a lost session, asks the next ovs-vswitchd to leave the kernel's flows alone.</summary>
    private Task HoldKernelFlowsAsync()
    {
        if (_holding.IsCompleted && _openFlow is { Disconnected.IsCompleted: true } && _db is { Monitor.IsCurrent: true } && !_closing.IsCancellationRequested)
            _holding = HoldAsync(_db);
        return _holding;

        async Task HoldAsync(OpenVSwitchDatabase db)
        {
            try
            {
                await FlowRestoreWait.SetAsync(db, _bridge!, _closing.Token);
            }
            catch (Exception e) when (e is OvsdbException or OperationCanceledException)
            {
                // The database has stopped too. The next attempt to connect tries again.
            }
        }
    }

    /// <summary>The next agent may be of a release that does not know the flag, or there may be none.</summary>
    private async Task ReleaseKernelFlowsAsync(OpenVSwitchDatabase db)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);
        try
        {
            await _holding;
            await FlowRestoreWait.ClearAsync(db, deadline.Token);
        }
        catch (Exception e) when (e is OvsdbException or OperationCanceledException)
        {
            notice($"flow-restore-wait stays set in Open vSwitch until an agent runs again: {e.Message}");
        }
    }

    private async Task OpenBridgeAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        if (_openFlow is { Disconnected.IsCompleted: false })
            return;
        var connection = await OpenFlowConnection.ConnectAsync($"unix:{runDirectory}/{bridge.Bridge}.mgmt", time, null, cancellationToken);
        try
        {
            await CheckDatapathAsync(bridge, cancellationToken);
            HasMeters = await HasMetersAsync(connection, cancellationToken);
            await MonitorFlowsAsync(connection, cancellationToken);
            // Services on the userspace datapath, and the guard of the overlay port, match the port of a first fragment.
            await connection.SetFragmentHandlingAsync(FragmentHandling.NxMatch, cancellationToken);
            if (PacketReceived is { } received)
                await connection.ReceivePacketsAsync(received, cancellationToken);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
        var lost = _openFlow;
        _openFlow = connection;
        _ = WatchAsync(connection);
        if (lost is not null)
            await lost.DisposeAsync();
    }

    private async Task CheckDatapathAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        DatapathFeatures features;
        try
        {
            features = await DatapathFeatures.ReadAsync(UnixctlClient.Find(runDirectory), bridge.Bridge, cancellationToken);
        }
        catch (UnixctlException e)
        {
            NoticeOnce("features", $"the datapath's features are not checked: {e.Message}");
            return;
        }
        _datapathLimits = DatapathCheck.Run(features, bridge.Bridge);
        if (_datapathLimits is not null)
            NoticeOnce("features", _datapathLimits);
        _needsPurge = DatapathFlowPurge.IsNeeded(bridge.DatapathType, features.Version);
        PurgeSoon();
    }

    private static async Task<bool> HasMetersAsync(OpenFlowConnection connection, CancellationToken cancellationToken)
    {
        try
        {
            return await connection.CountPossibleMetersAsync(cancellationToken) > 0;
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            return false;
        }
    }

    private async Task MonitorFlowsAsync(OpenFlowConnection connection, CancellationToken cancellationToken)
    {
        var loop = SynchronizationContext.Current!;
        try
        {
            await connection.MonitorFlowsAsync(
                () => loop.Post(static self => ((OvsSwitch)self!).FlowsMeddled?.Invoke(), this), (byte)PipelineTable.ServiceAffinity, cancellationToken);
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            NoticeOnce("monitor", $"Open vSwitch {Version} can't report flows that others change ({e.ErrorName}); "
                + "the agent finds such changes when it next compares the flows (--audit-interval)");
        }
    }

    private async Task WatchAsync(OpenFlowConnection connection)
    {
        await connection.Disconnected;
        if (!ReferenceEquals(connection, _openFlow))
            return;
        // At once: a service manager starts the next ovs-vswitchd within milliseconds.
        _ = HoldKernelFlowsAsync();
        Changed?.Invoke();
    }

    private async Task FollowAsync(OvsdbSubscription changes)
    {
        // Drain takes what it needs at once; this only waits for more.
        while (await changes.Events.WaitToReadAsync())
            Drain();
    }

    /// <summary>Takes in everything that OVSDB has reported. When a commit completes, its changes have been reported.</summary>
    private void Drain()
    {
        if (_changes is null)
            return;
        var (any, affectsSetup) = (false, false);
        while (_changes.Events.TryRead(out var happened))
        {
            any = true;
            affectsSetup |= happened is not OvsdbMonitorEvent.Changed rows || rows.Changes.Any(change => _setup?.IsAffectedBy(change) == true);
            switch (happened)
            {
                case OvsdbMonitorEvent.Initial initial:
                    _ports!.Reset(initial.Snapshot);
                    break;
                case OvsdbMonitorEvent.Changed changed:
                    _ports!.Apply(changed.Changes);
                    break;
                case OvsdbMonitorEvent.Resynchronised resynchronised:
                    _ports!.Reset(resynchronised.Snapshot);
                    break;
                case OvsdbMonitorEvent.Lagged:
                    _ports!.Reset(_db!.Monitor.Snapshot);
                    break;
                case OvsdbMonitorEvent.ConnectionLost:
                    break;
            }
        }
        if (affectsSetup)
            BridgeFault = _setup?.FaultIn(_db!.Monitor.Snapshot);
        if (any)
            Changed?.Invoke();
    }
}
