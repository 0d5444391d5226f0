using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Unixctl;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Drivers;

/// <summary>Implements <see cref="ISwitch"/> with OVSDB for ports, and OpenFlow on the bridge's management socket for flows.</summary>
/// <remarks>Lives on the event loop; the connections themselves run on pool threads.</remarks>
/// <param name="database">unix: and the absolute path of the database's socket.</param>
/// <param name="runDirectory">Where Open vSwitch keeps <c>BRIDGE.mgmt</c>.</param>
/// <param name="log">Receives a message, once, about each function that Open vSwitch does not support.</param>
public sealed class OvsSwitch(string database, string runDirectory, TimeProvider time, ILogger log)
    : ISwitch, IAsyncDisposable
{
    /// <summary>A running ovs-vswitchd applies a configuration within milliseconds.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly SwitchDatabase _database = new(database, time);
    private readonly CancellationTokenSource _closing = new();
    private readonly DatapathFlowPurge _purge = new(runDirectory, time);
    private readonly UpcallCheck _upcalls = new(runDirectory, time);
    private readonly HashSet<string> _loggedWarnings = [];
    private OpenFlowConnection? _openFlow;
    private Task _settingRestoreWait = Task.CompletedTask;
    private string? _datapathLimits;
    private bool _needsPurge, _needsUpcallCheck;

    /// <summary>The session whose ovs-vswitchd has failed the <see cref="UpcallCheck"/>.</summary>
    private OpenFlowConnection? _withoutUpcalls;

    /// <summary>ADDRESS:PORT of each collector that gets samples of the bridge's packets.</summary>
    public ImmutableArray<string> SFlowTargets { get; init; } = [];

    /// <summary>A hook that migrates existing Open vSwitch configuration before Fabric's bridge is created or checked.</summary>
    public SwitchTakeOver? TakeOver { get; init; }

    /// <summary>Raised on any thread for each packet-in. Subscribe before the first connection, and select your packets by table or cookie.</summary>
    public event Action<PacketIn>? PacketReceived;

    public Action? Changed { get => _database.Changed; set => _database.Changed = value; }

    public Action? FlowsChangedExternally { get; set; }

    public bool IsConnected => _database.IsOpen && _openFlow is { Disconnected.IsCompleted: false };

    public string? BridgeDrift => _database.BridgeDrift;

    public ImmutableSortedDictionary<InterfaceName, SwitchPort> Ports =>
        _database.Ports?.ByName ?? ImmutableSortedDictionary<InterfaceName, SwitchPort>.Empty;

    /// <summary>Null before the first connection.</summary>
    public OpenVSwitchDatabase? Database => _database.Session;

    /// <summary>Open vSwitch's version; null until OVSDB has reported it.</summary>
    public string? Version => Database?.View.Root?.Version;

    public ImmutableSortedSet<string> ForeignPorts => _database.ForeignPorts;

    public ImmutableSortedDictionary<NodeName, BfdStatus> BfdSessions => _database.Ports?.BfdSessions ?? ImmutableSortedDictionary<NodeName, BfdStatus>.Empty;

    public Task RefreshPortsAsync(CancellationToken cancellationToken) => _database.RefreshAsync(cancellationToken);

    public Task<ImmutableArray<string>> ReadPortRecordsAsync(string bridge, CancellationToken cancellationToken) =>
        _database.ReadPortRecordsAsync(bridge, cancellationToken);

    public Task<ImmutableSortedDictionary<InterfaceName, string>> AddPortsAsync(ImmutableArray<DesiredPort> ports, CancellationToken cancellationToken) =>
        _database.AddPortsAsync(ports, cancellationToken);

    public Task RemovePortsAsync(ImmutableArray<InterfaceName> ports, CancellationToken cancellationToken) =>
        _database.RemovePortsAsync(ports, cancellationToken);

    public Task<bool> SyncBfdPortsAsync(ImmutableArray<BfdPath> paths, CancellationToken cancellationToken) =>
        _database.SyncBfdPortsAsync(paths, cancellationToken);

    public async Task ConnectAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(ConnectTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            _database.Bridge = bridge;
            await _database.OpenAsync(bridge.Bridge, linked.Token);
            await SetRestoreWaitAsync();
            await _database.SetUpAsync(new BridgeSetup(bridge, SFlowTargets), TakeOver, linked.Token);
            await OpenBridgeAsync(bridge, linked.Token);
            // Sending and journalling all flows again at each retry would not help.
            if (_withoutUpcalls == _openFlow)
                await CheckUpcallsAsync(linked.Token);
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
                $"no answer within {ConnectTimeout.TotalSeconds:0} s; is ovs-vswitchd running?", isTransient: true);
        }
    }

    public Task SetGatewayMtuAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        _database.Bridge = bridge;
        return _database.SetUpAsync(new BridgeSetup(bridge, SFlowTargets), TakeOver, cancellationToken);
    }

    public async Task CompleteFlowRestoreAsync(CancellationToken cancellationToken)
    {
        await EndRestoreWaitAsync(cancellationToken);
        if (_needsUpcallCheck)
            await CheckUpcallsAsync(cancellationToken);
    }

    private async Task CheckUpcallsAsync(CancellationToken cancellationToken)
    {
        _withoutUpcalls = _openFlow;
        await _upcalls.RunAsync(_database.Bridge!.Bridge, cancellationToken);
        _withoutUpcalls = null;
    }

    private Task EndRestoreWaitAsync(CancellationToken cancellationToken) => _database.RunAsync("clear flow-restore-wait", async db =>
    {
        await _settingRestoreWait;
        if (await FlowRestoreWait.ClearAsync(db, cancellationToken) is not { } config)
            return;
        // New connections get no datapath flow until ovs-vswitchd has applied the change. Stop waiting if it exits first.
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await Task.WhenAny(db.WaitAppliedAsync(config, lost.Token), _openFlow!.Disconnected);
        await lost.CancelAsync();
    });

    public async Task ChangeFlowsAsync(
        ImmutableArray<Flow> removed, ImmutableArray<Flow> added, GroupChange groups, CancellationToken cancellationToken)
    {
        BridgeChange[] changes =
        [
            .. groups.Set.Select(GroupMod.Set), .. removed.Select(f => FlowMod.DeleteStrict(f.Key)), .. added.Select(FlowMod.Add),
            .. groups.Deleted.Select(GroupMod.Delete),
        ];
        await OpenFlowAsync($"change {removed.Length + added.Length} flows", connection => connection.ApplyBundleAsync(changes, cancellationToken));
        SchedulePurge();
    }

    public async Task<ImmutableArray<Flow>> DumpFlowsAsync(ulong? cookie, CancellationToken cancellationToken)
    {
        IReadOnlyList<Flow> flows = [];
        var filter = cookie is { } wanted ? new FlowFilter { Cookie = wanted, CookieMask = ulong.MaxValue } : FlowFilter.All;
        await OpenFlowAsync("read flows", async connection => flows = await connection.DumpFlowsAsync(filter, cancellationToken));
        return [.. flows];
    }

    /// <summary>A table's flows with their counters.</summary>
    public async Task<IReadOnlyList<FlowStatistics>> DumpFlowStatisticsAsync(byte table, CancellationToken cancellationToken)
    {
        IReadOnlyList<FlowStatistics> flows = [];
        await OpenFlowAsync("read flows", async connection => flows = await connection.DumpStatisticsAsync(new FlowFilter { Table = table }, cancellationToken));
        return flows;
    }

    public async Task<ImmutableArray<GroupDescription>> DumpGroupsAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<GroupDescription> groups = [];
        await OpenFlowAsync("read groups", async connection => groups = await connection.DumpGroupsAsync(cancellationToken));
        return [.. groups];
    }

    public Task DeleteGroupAsync(uint group, CancellationToken cancellationToken) =>
        OpenFlowAsync($"delete group {group}", connection => connection.DeleteGroupAsync(group, cancellationToken));

    public Task SendPacketAsync(PacketOut packet, CancellationToken cancellationToken) =>
        OpenFlowAsync("send a packet", connection => connection.SendPacketAsync(packet, cancellationToken));

    public bool HasMeters { get; private set; }

    public async Task<ImmutableArray<Meter>> DumpMetersAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Meter> meters = [];
        await OpenFlowAsync("read meters", async connection => meters = await connection.DumpMetersAsync(cancellationToken));
        return [.. meters];
    }

    public async Task<IReadOnlyList<MeterStatistics>> DumpMeterStatisticsAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<MeterStatistics> meters = [];
        await OpenFlowAsync("read the meters' counters", async connection => meters = await connection.DumpMeterStatisticsAsync(null, cancellationToken));
        return meters;
    }

    public Task SetMeterAsync(Meter meter, CancellationToken cancellationToken) =>
        OpenFlowAsync($"set meter {meter.Id}", connection => connection.SetMeterAsync(meter, cancellationToken));

    public Task DeleteMeterAsync(uint meter, CancellationToken cancellationToken) =>
        OpenFlowAsync($"delete meter {meter}", connection => connection.DeleteMeterAsync(meter, cancellationToken));

    public Task FlushConnectionsAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken) =>
        OpenFlowAsync($"flush the connections of {addresses.Length} addresses",
            connection => ConnectionTableOf(connection).FlushAsync(addresses, cancellationToken));

    public Task FlushConnectionsAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken) =>
        OpenFlowAsync("flush connections", connection => ConnectionTableOf(connection).FlushAsync(filters, cancellationToken));

    /// <summary>Schedules a <see cref="DatapathFlowPurge"/> if needed. Call it after changing flows through another OpenFlow connection.</summary>
    public void SchedulePurge()
    {
        if (_needsPurge)
            _purge.Schedule(_closing.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        _database.StopMonitoring();
        if (_openFlow is not null)
            await _openFlow.DisposeAsync();
        if (Database is null)
            return;
        await ClearRestoreWaitAsync(Database);
        await Database.DisposeAsync();
    }

    private IConnectionTable ConnectionTableOf(OpenFlowConnection connection) => DatapathTypes.IsKernel(_database.Bridge!.DatapathType)
        ? new KernelConnectionTable(OnFlushFailed)
        : new UserspaceConnectionTable(connection, _database.Bridge.DatapathType, runDirectory, OnFlushFailed);

    private void OnFlushFailed(string reason)
    {
        if (_loggedWarnings.Add("flush"))
            log.LogWarning("connections can't be flushed ({Reason}); a new pod may inherit its address's old connections until they time out", reason);
    }

    /// <summary>Sets <c>flow-restore-wait</c> after a lost session, so that the next ovs-vswitchd keeps the kernel's datapath flows.</summary>
    private Task SetRestoreWaitAsync()
    {
        if (_settingRestoreWait.IsCompleted && _openFlow is { Disconnected.IsCompleted: true } && Database is { Monitor.IsCurrent: true }
            && !_closing.IsCancellationRequested)
            _settingRestoreWait = TrySetAsync(Database);
        return _settingRestoreWait;

        async Task TrySetAsync(OpenVSwitchDatabase db)
        {
            try
            {
                await FlowRestoreWait.SetAsync(db, _database.Bridge!, _closing.Token);
            }
            catch (Exception e) when (e is OvsdbException or OperationCanceledException)
            {
                // The database has stopped too. The next attempt to connect tries again.
            }
        }
    }

    /// <summary>Clears <c>flow-restore-wait</c> at shutdown. The next agent may be a release that does not know the flag, or may never start.</summary>
    private async Task ClearRestoreWaitAsync(OpenVSwitchDatabase db)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);
        try
        {
            await _settingRestoreWait;
            await FlowRestoreWait.ClearAsync(db, deadline.Token);
        }
        catch (Exception e) when (e is OvsdbException or OperationCanceledException)
        {
            log.LogWarning("flow-restore-wait stays set in Open vSwitch until an agent runs again: {Reason}", e.Message);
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
            // Let flows match the L4 port of a first fragment. OverlayGuard needs that, and so do Services on the userspace datapath.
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
            if (_loggedWarnings.Add("features"))
                log.LogWarning("the datapath's features are not checked: {Reason}", e.Message);
            return;
        }
        _datapathLimits = DatapathCheck.Run(features, bridge.Bridge);
        if (_datapathLimits is not null && _loggedWarnings.Add("features"))
            log.LogWarning("some features will not work on bridge {Bridge}: {Reason}", bridge.Bridge, _datapathLimits);
        _needsUpcallCheck = UpcallCheck.IsNeeded(bridge.DatapathType, features.Version);
        _needsPurge = DatapathFlowPurge.IsNeeded(bridge.DatapathType, features.Version);
        SchedulePurge();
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
        var unmonitored = FeatureTable.All.Where(table => !table.IsMonitored).Select(table => (byte)table.Number).ToList();
        try
        {
            await connection.MonitorFlowsExceptAsync(() => loop.Post(static self => ((OvsSwitch)self!).FlowsChangedExternally?.Invoke(), this),
                (table, cookie) => unmonitored.Contains(table) || Cookie.IsUnplanned(cookie), cancellationToken);
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            if (_loggedWarnings.Add("monitor"))
            {
                log.LogWarning("Open vSwitch {Version} can't report flows that other programs change ({Reason}); "
                    + "the agent finds such changes when it next compares the flows (--audit-interval)", Version, e.ErrorName);
            }
        }
    }

    private async Task WatchAsync(OpenFlowConnection connection)
    {
        await connection.Disconnected;
        if (!ReferenceEquals(connection, _openFlow))
            return;
        // Set the flag immediately: a service manager restarts ovs-vswitchd within milliseconds.
        _ = SetRestoreWaitAsync();
        Changed?.Invoke();
    }

    private async Task OpenFlowAsync(string operation, Func<OpenFlowConnection, Task> work)
    {
        if (_openFlow is null)
            throw new SwitchException(operation, "not connected to the bridge", isTransient: true);
        try
        {
            await work(_openFlow);
        }
        catch (OpenFlowException e) when (e is { Failure: OpenFlowFailure.Refused, IsTransient: false } or { ErrorName: "OFPFMFC_TABLE_FULL" })
        {
            var limits = e.ErrorName.EndsWith("_DATAPATH_SUPPORT", StringComparison.Ordinal) && _datapathLimits is not null ? $" ({_datapathLimits})" : "";
            throw new SwitchException(operation, $"{e.ErrorName}{limits} for {e.Change?.ToString() ?? e.Operation}", isTransient: false, e)
            {
                IsRefusal = true,
            };
        }
        catch (OpenFlowException e)
        {
            throw new SwitchException(operation, e.Message, e.IsTransient, e);
        }
    }
}

/// <inheritdoc cref="OvsSwitch.TakeOver"/>
public delegate Task SwitchTakeOver(OpenVSwitchDatabase database, CancellationToken cancellationToken);
