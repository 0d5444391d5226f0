using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Datapath.Drivers;

/// <summary>A real Open vSwitch: its database for ports, the bridge's management socket for flows.</summary>
/// <remarks>Lives on the event loop; the connections themselves run on pool threads.</remarks>
/// <param name="database">unix: and the absolute path of the database's socket.</param>
/// <param name="runDirectory">Where Open vSwitch keeps <c>BRIDGE.mgmt</c>.</param>
/// <param name="notice">Receives a message, once, about each function that Open vSwitch does not support.</param>
public sealed partial class OvsSwitch(string database, string runDirectory, TimeProvider time, Action<string> notice)
    : ISwitch, IAsyncDisposable
{
    private readonly CancellationTokenSource _closing = new();
    private readonly DatapathFlowPurge _purge = new(runDirectory, time);
    private readonly HashSet<string> _noticed = [];
    private OpenVSwitchDatabase? _db;
    private OvsdbSubscription? _changes;
    private OpenFlowConnection? _openFlow;
    private SwitchPorts? _ports;
    private BridgeEvent.BridgeConfigured? _bridge;
    private long _removalConfig;
    private BridgeSetup? _setup;
    private Task _holding = Task.CompletedTask;
    private string? _datapathLimits;
    private bool _needsPurge;

    /// <summary>ADDRESS:PORT of each collector that gets samples of the bridge's packets.</summary>
    public ImmutableArray<string> SFlowTargets { get; init; } = [];

    /// <summary>Adapts what is there already, before Fabric's own bridge is made or looked at.</summary>
    public Func<OpenVSwitchDatabase, CancellationToken, Task> TakeOver { get; init; } = (_, _) => Task.CompletedTask;

    /// <summary>Raised on any thread for each packet-in. Subscribe before the first connection, and select your packets by table or cookie.</summary>
    public event Action<PacketIn>? PacketReceived;

    public Action? Changed { get; set; }

    public Action? FlowsMeddled { get; set; }

    public bool IsConnected => _db is { Monitor.IsCurrent: true } && _openFlow is { Disconnected.IsCompleted: false };

    public string? BridgeFault { get; private set; }

    public ImmutableSortedDictionary<InterfaceName, SwitchPort> Ports =>
        _ports?.ByName ?? ImmutableSortedDictionary<InterfaceName, SwitchPort>.Empty;

    /// <summary>Null before the first connection.</summary>
    public OpenVSwitchDatabase? Database => _db;

    /// <summary>Open vSwitch's version, null until it has said so.</summary>
    public string? Version => _db?.View.Root?.Version;

    public async Task<ImmutableArray<string>> ReadPortRecordsAsync(string bridge, CancellationToken cancellationToken)
    {
        try
        {
            await OpenDatabaseAsync(bridge, cancellationToken);
            return [.. _db!.Monitor.Snapshot["Port"].Values
                .Where(p => p["external_ids"][ExternalIds.Owner]?.AsString() == bridge)
                .Select(p => p["external_ids"][ExternalIds.Record]?.AsString())
                .OfType<string>()];
        }
        catch (OvsdbException e)
        {
            throw new SwitchException("read the ports' records", e.Message, e.IsTransient, e);
        }
    }

    public ImmutableSortedSet<string> ForeignPorts => _db is { View: var view } && _bridge is { Bridge: var bridge }
        ? [.. view.PortsOf(bridge)
            .Where(p => p.Name != bridge && p.ExternalIds.GetValueOrDefault(ExternalIds.Owner) != bridge)
            .Select(p => p.Name)]
        : [];

    public async Task<ImmutableSortedDictionary<InterfaceName, string>> AddPortsAsync(
        ImmutableArray<WantedPort> ports, CancellationToken cancellationToken)
    {
        var refused = ImmutableSortedDictionary<InterfaceName, string>.Empty;
        await DatabaseAsync($"add {ports.Length} ports", async db =>
        {
            // OVSDB may have reported a taken name that is not read yet.
            Drain();
            refused = ports.Where(p => _ports!.IsTaken(p.Name)).ToImmutableSortedDictionary(p => p.Name, p =>
                $"Open vSwitch has a port {p.Name} that Fabric did not make; remove it (ovs-vsctl del-port {p.Name})");
            ImmutableArray<PortSpec> missing =
                [.. ports.Where(p => !refused.ContainsKey(p.Name) && !_ports!.ByName.ContainsKey(p.Name)).Select(SpecOf)];
            if (missing.IsEmpty)
                return;
            try
            {
                await db.AddPortsAsync(_bridge!.Bridge, missing, cancellationToken);
            }
            catch (OvsdbException e) when (e.Code == OvsdbErrorCode.ConstraintViolation)
            {
                // Somebody has taken a name since OVSDB last reported. The next attempt knows by whom.
                throw new SwitchException($"add {ports.Length} ports", e.Message, isTransient: true, e);
            }
            Drain();
        });
        return refused;
    }

    public Task RemovePortsAsync(ImmutableArray<InterfaceName> ports, CancellationToken cancellationToken) => DatabaseAsync(
        $"remove {ports.Length} ports", async db =>
        {
            foreach (var name in ports)
            {
                if (db.Monitor.Snapshot["Port"].FirstOrDefault(p => p.Value["name"].Text == name.Value) is not { Value: not null } row
                    || row.Value["external_ids"][ExternalIds.Owner]?.AsString() != _bridge!.Bridge)
                    continue;
                // The userspace datapath stalls at each removal, so wait for one before the next is sent. Nobody needs to wait for the last one,
                // because its flows are gone already.
                if (_removalConfig > 0)
                    await db.WaitAppliedAsync(_removalConfig, cancellationToken);
                _removalConfig = await db.CommitAsync(OpenVSwitchTransactions.RemovePort(_bridge.Bridge, row.Key), cancellationToken);
            }
            Drain();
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
        PurgeSoon();
    }

    public async Task<ImmutableArray<Flow>> DumpFlowsAsync(ulong? cookie, CancellationToken cancellationToken)
    {
        IReadOnlyList<Flow> flows = [];
        var filter = cookie is { } wanted ? new FlowFilter { Cookie = wanted, CookieMask = ulong.MaxValue } : FlowFilter.All;
        await OpenFlowAsync("read flows", async connection => flows = await connection.DumpFlowsAsync(filter, cancellationToken));
        return [.. flows];
    }

    /// <summary>A table's flows with their counters.</summary>
    public async Task<IReadOnlyList<FlowStatistics>> CountFlowsAsync(byte table, CancellationToken cancellationToken)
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

    public bool HasMeters { get; private set; }

    public async Task<ImmutableArray<Meter>> DumpMetersAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Meter> meters = [];
        await OpenFlowAsync("read meters", async connection => meters = await connection.DumpMetersAsync(cancellationToken));
        return [.. meters];
    }

    public Task SetMeterAsync(Meter meter, CancellationToken cancellationToken) =>
        OpenFlowAsync($"set meter {meter.Id}", connection => connection.SetMeterAsync(meter, cancellationToken));

    public Task DeleteMeterAsync(uint meter, CancellationToken cancellationToken) =>
        OpenFlowAsync($"delete meter {meter}", connection => connection.DeleteMeterAsync(meter, cancellationToken));

    public Task FlushConnectionsAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken) =>
        OpenFlowAsync($"flush the connections of {addresses.Length} addresses", connection => TableOf(connection).FlushAsync(addresses, cancellationToken));

    public Task FlushConnectionsAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken) =>
        OpenFlowAsync("flush connections", connection => TableOf(connection).FlushAsync(filters, cancellationToken));

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        _changes?.Dispose();
        if (_openFlow is not null)
            await _openFlow.DisposeAsync();
        if (_db is null)
            return;
        await ReleaseKernelFlowsAsync(_db);
        await _db.DisposeAsync();
    }

    private IConnectionTable TableOf(OpenFlowConnection connection) => DatapathTypes.IsKernel(_bridge!.DatapathType)
        ? new KernelConnectionTable(FlushFailed)
        : new UserspaceConnectionTable(connection, _bridge.DatapathType, runDirectory, FlushFailed);

    private void FlushFailed(string reason) =>
        NoticeOnce("flush", $"connections can't be flushed ({reason}); a new pod may inherit its address's old connections until they time out");

    private void NoticeOnce(string subject, string message)
    {
        if (_noticed.Add(subject))
            notice(message);
    }

    private void PurgeSoon()
    {
        if (_needsPurge)
            _purge.Schedule(_closing.Token);
    }

    private PortSpec SpecOf(WantedPort port)
    {
        var ids = ImmutableSortedDictionary<string, string>.Empty
            .Add(ExternalIds.Owner, _bridge!.Bridge)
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

    private async Task DatabaseAsync(string operation, Func<OpenVSwitchDatabase, Task> work)
    {
        if (_db is null)
            throw new SwitchException(operation, "not connected to Open vSwitch's database", isTransient: true);
        try
        {
            await work(_db);
        }
        catch (OvsdbException e)
        {
            throw new SwitchException(operation, e.Message, e.IsTransient || e.IsOutcomeUnknown, e);
        }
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
