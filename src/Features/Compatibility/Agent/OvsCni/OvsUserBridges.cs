using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>Manages ports on user-managed bridges through OVSDB only, with one connection and one monitor for each database.</summary>
/// <remarks>Lives on the event loop; the connections themselves run on pool threads.</remarks>
/// <param name="defaultEndpoint">The endpoint of the agent's own Open vSwitch.</param>
/// <param name="host">The network namespace of the ports' devices; null for that of this process.</param>
public sealed class OvsUserBridges(string defaultEndpoint, NodeName node, TimeProvider time, NetworkNamespace? host = null) : IUserBridges, IAsyncDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long an ovs-cni mirror may be empty before it counts as abandoned. ovs-cni adds its ports within milliseconds.</summary>
    private static readonly TimeSpan EmptyMirrorGracePeriod = TimeSpan.FromSeconds(1);

    /// <summary>A running ovs-vswitchd creates a bridge within milliseconds.</summary>
    private static readonly TimeSpan NewBridgeTimeout = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<string, Task<WatchedBridges>> _databases = new(StringComparer.Ordinal);
    private readonly PortMirrors _mirrors = new(node);
    private readonly FilterLinks _links = new(host ?? NetworkNamespace.Own);

    public Action? Changed { get; set; }

    public ImmutableArray<string> Databases => [.. _databases.Keys];

    /// <summary>The filter bridges that were given a conntrack zone which has not been flushed since.</summary>
    internal HashSet<string> UnflushedFilters { get; } = [];

    public Task<ImmutableSortedDictionary<string, UserBridge>> ReadAsync(string database, CancellationToken cancellationToken) =>
        RunAsync(database, "read the bridges", (db, _) => Task.FromResult(BridgeSnapshot.Of(db.View)), cancellationToken);

    public Task<ImmutableArray<UserPortRepair>> EnsurePortsAsync(
        string database, Func<ImmutableArray<DesiredUserPort>> ports, CancellationToken cancellationToken) =>
        RunLockedAsync(database, "keep ports", async (db, watched) =>
        {
            var desired = ports();
            var filterRows = desired.Where(p => p.IsFiltered != false).SelectMany(p => new FilterBridge(p.Name).RowNames);
            watched.Bridges = watched.Bridges.Union(desired.Select(p => p.Port.Bridge));
            watched.Rows = watched.Rows.Union(desired.Select(p => p.Name.Value)).Union(filterRows);
            var comparison = new UserPortComparison(db.View, node);
            var repairs = desired.Select(comparison.Compare).OfType<UserPortRepair>().ToImmutableArray();
            UnflushedFilters.UnionWith(comparison.NewFilters);
            await _links.EnsureAsync(database, comparison.Links, cancellationToken);
            await CommitIfAnyAsync(db, comparison.Transaction, cancellationToken);
            // A lost port has also lost its mirror roles. As with ovs-cni, other external changes to a mirror are preserved.
            foreach (var port in desired.Where(p => repairs.Any(r => r.WasCreated && r.Attachment == p.Attachment)))
                await AddToMirrorsAsync(db, port.Port.Bridge, port.Name.Value, port.Port.Mirrors ?? [], cancellationToken);
            await PruneMirrorsAsync(db, _mirrors.IsCreatedByAgent, cancellationToken);
            return repairs;
        }, cancellationToken);

    public Task<ImmutableSortedSet<InterfaceName>> FindMissingDevicesAsync(ImmutableArray<InterfaceName> devices, CancellationToken cancellationToken) =>
        devices.IsEmpty ? Task.FromResult(ImmutableSortedSet<InterfaceName>.Empty) : Task.Run<ImmutableSortedSet<InterfaceName>>(() =>
        {
            try
            {
                using var links = RouteNetlink.OpenIn(host ?? NetworkNamespace.Own);
                var existing = links.ListLinks().Select(l => l.Name).ToHashSet(StringComparer.Ordinal);
                return [.. devices.Where(d => !existing.Contains(d.Value))];
            }
            catch (Exception e) when (e is NetlinkException or SystemCallException)
            {
                throw new SwitchException("look for ports' devices", e.Message, isTransient: true, e);
            }
        }, cancellationToken);

    public Task<UserPort> WhenUpAsync(string database, InterfaceName name, bool needsLink, CancellationToken cancellationToken) =>
        RunAsync(database, $"open port {name}", async (db, _) =>
        {
            var row = await db.Monitor.WaitAsync(snapshot => snapshot["Interface"].Values.FirstOrDefault(
                r => r["name"].Text == name.Value && (r["error"].Text is { Length: > 0 } || r["ofport"].Number == -1
                    || (r["ofport"].Number > 0 && (!needsLink || r["link_state"].Text == "up")))), cancellationToken);
            if (row["ofport"].Number is not (> 0 and var ofPort) || row["error"].Text is { Length: > 0 })
            {
                throw new SwitchException($"open port {name}", row["error"].Text is { Length: > 0 } error ? error : "Open vSwitch could not open the device",
                    isTransient: false);
            }
            var view = db.View;
            var onUserBridge = view.Interfaces.GetValueOrDefault(new FilterBridge(name).UserEnd) ?? view.Interfaces[name.Value];
            return new UserPort((int)(onUserBridge.OfPort ?? ofPort), onUserBridge.Uuid.ToString());
        }, cancellationToken);

    /// <summary>Waits until ovs-vswitchd has created the filter bridge of a device.</summary>
    /// <returns>Null if the device has none.</returns>
    internal Task<BridgeRow?> FindFilterAsync(string database, InterfaceName device, CancellationToken cancellationToken) =>
        RunAsync(database, $"open the filter bridge of {device}", async (db, _) =>
        {
            var filter = new FilterBridge(device);
            if (db.View.Bridges.GetValueOrDefault(filter.Name) is not { } bridge || FilterBridge.ZoneOf(bridge) is null)
                return null;
            using var deadline = new CancellationTokenSource(NewBridgeTimeout, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
            try
            {
                await db.WaitForOfportAsync(filter.NetworkPort, linked.Token);
                return bridge;
            }
            catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
            {
                throw new SwitchException("open a filter bridge", $"bridge {filter.Name} does not come up; is ovs-vswitchd running?", isTransient: true, e);
            }
        }, cancellationToken);

    public async Task UpdateMirrorsAsync(string database, MirrorChange change, CancellationToken cancellationToken)
    {
        await RunLockedAsync(database, $"change the mirrors of port {change.Port}", async (db, _) =>
        {
            var view = db.View;
            if (!view.Bridges.TryGetValue(change.Bridge, out var bridge) || !view.Ports.TryGetValue(change.Port, out var port))
                return false;
            foreach (var mirror in PortMirrors.ListMirrors(view, bridge).Where(m => change.RemoveFrom.Contains(m.Name)))
                await RemoveFromMirrorAsync(db, bridge, mirror, port.Uuid, change.IsConsumer, cancellationToken);
            await AddToMirrorsAsync(db, change.Bridge, change.Port, change.Roles, cancellationToken);
            return true;
        }, cancellationToken);
        bool IsAbandoned(MirrorRow mirror) => PortMirrors.HasOvsCniOwner(mirror) && mirror.IsEmpty;
        var abandoned = await RunAsync(database, "look for empty mirrors", (db, _) => Task.FromResult<ImmutableArray<Guid>>(
            db.View.Bridges.TryGetValue(change.Bridge, out var bridge)
                ? [.. PortMirrors.ListMirrors(db.View, bridge).Where(IsAbandoned).Select(m => m.Uuid)]
                : []), cancellationToken);
        if (abandoned.IsEmpty)
            return;
        await Task.Delay(EmptyMirrorGracePeriod, time, cancellationToken);
        await RunLockedAsync(database, "remove empty mirrors", async (db, _) =>
        {
            await PruneMirrorsAsync(db, m => abandoned.Contains(m.Uuid), cancellationToken);
            return true;
        }, cancellationToken);
    }

    public Task PrunePortsAsync(string database, Predicate<AttachmentId> shouldKeep, CancellationToken cancellationToken) =>
        RunLockedAsync(database, "remove ports", async (db, watched) =>
        {
            var view = db.View;
            foreach (var port in view.Ports.Values.Where(p => IsObsolete(p.ExternalIds)))
            {
                await RemoveAsync(db, view, port, cancellationToken);
                watched.Rows = watched.Rows.Remove(port.Name).Except(new FilterBridge(new InterfaceName(port.Name)).RowNames);
            }
            foreach (var filter in view.Bridges.Values.Where(b => FilterBridge.ZoneOf(b) is not null && IsObsolete(b.ExternalIds)))
                await db.CommitAsync(OpenVSwitchTransactions.RemoveBridge(filter), cancellationToken);
            if (_links.MayHaveAny(database))
            {
                await db.RefreshAsync(cancellationToken);
                await _links.PruneAsync(database, db.View, cancellationToken);
            }
            return true;

            bool IsObsolete(ImmutableSortedDictionary<string, string> ids) => ids.GetValueOrDefault(ExternalIds.Node) == node.Value
                && AttachmentId.TryParse(ids.GetValueOrDefault(ExternalIds.Attachment), CultureInfo.InvariantCulture, out var attachment)
                && !shouldKeep(attachment);
        }, cancellationToken);

    public Task<string?> RemoveOvsCniPortAsync(
        string database, string sandbox, InterfaceName ifName, InterfaceName? representor, CancellationToken cancellationToken) =>
        RunAsync(database, $"remove the port of {ifName} in {sandbox}", async (db, _) =>
        {
            var view = db.View;
            var port = view.Ports.Values.FirstOrDefault(p => IsOvsCniPort(p) && p.ExternalIds.GetValueOrDefault(OvsCniIds.Interface) == ifName.Value
                && (sandbox.Length > 0
                    ? p.ExternalIds.GetValueOrDefault(OvsCniIds.Sandbox) == sandbox
                    : p.Name == representor?.Value || BridgeSnapshot.FaultOf(view, p.Name) is not null));
            if (port is not null)
                await RemoveAsync(db, view, port, cancellationToken);
            return port?.Name;
        }, cancellationToken);

    public Task PruneOvsCniPortsAsync(string database, CancellationToken cancellationToken) =>
        RunAsync(database, "remove ports without a device", async (db, _) =>
        {
            var view = db.View;
            foreach (var port in view.Ports.Values.Where(p => IsOvsCniPort(p) && view.Interfaces.GetValueOrDefault(p.Name)?.Error is { Length: > 0 }))
                await RemoveAsync(db, view, port, cancellationToken);
            return true;
        }, cancellationToken);

    public Task<ImmutableArray<string>> ReadPortRecordsAsync(string database, CancellationToken cancellationToken) =>
        RunAsync<ImmutableArray<string>>(database, "read the ports' records", (db, _) => Task.FromResult<ImmutableArray<string>>(
        [
            .. db.View.Ports.Values.Where(p => p.ExternalIds.GetValueOrDefault(ExternalIds.Node) == node.Value)
                .Select(p => p.ExternalIds.GetValueOrDefault(ExternalIds.Record)).OfType<string>(),
        ]), cancellationToken);

    public async ValueTask DisposeAsync()
    {
        var connected = _databases.Values.Where(d => d.IsCompletedSuccessfully).ToArray();
        _databases.Clear();
        foreach (var database in connected)
            await (await database).DisposeAsync();
    }

    /// <summary>Whether ovs-cni created the port.</summary>
    private static bool IsOvsCniPort(PortRow port) =>
        port.ExternalIds.GetValueOrDefault(OvsCniIds.Owner) == OvsCniIds.OwnerValue && !port.ExternalIds.ContainsKey(ExternalIds.Node);

    private static async Task RemoveAsync(OpenVSwitchDatabase db, OpenVSwitchView view, PortRow port, CancellationToken cancellationToken)
    {
        if (view.Bridges.Values.FirstOrDefault(b => b.Ports.Contains(port.Uuid)) is not { } bridge)
            return;
        // Deleting the port removes it from all mirrors, but leaves empty mirrors behind.
        foreach (var mirror in PortMirrors.ListMirrors(view, bridge).Where(m => !m.IsEmpty && PortMirrors.IsLastPort(m, port.Uuid, null)))
            await RemoveFromMirrorAsync(db, bridge, mirror, port.Uuid, null, cancellationToken);
        await db.CommitAsync(OpenVSwitchTransactions.RemovePort(bridge.Name, port.Uuid), cancellationToken);
    }

    private async Task AddToMirrorsAsync(
        OpenVSwitchDatabase db, string bridge, string port, ImmutableArray<PortMirrorRole> roles, CancellationToken cancellationToken)
    {
        var view = db.View;
        if (view.Bridges.TryGetValue(bridge, out var bridgeRow) && view.Ports.TryGetValue(port, out var row))
            await CommitIfAnyAsync(db, _mirrors.AddPort(view, bridgeRow, row.Uuid, roles), cancellationToken);
    }

    /// <summary>Removes a port from a mirror. A mirror created by ovs-cni or Fabric is deleted with its last port.</summary>
    private static async Task RemoveFromMirrorAsync(
        OpenVSwitchDatabase db, BridgeRow bridge, MirrorRow mirror, Guid port, bool? isConsumer, CancellationToken cancellationToken)
    {
        var removal = PortMirrors.RemovePort(mirror, port, isConsumer);
        if (!PortMirrors.HasOvsCniOwner(mirror) || !PortMirrors.IsLastPort(mirror, port, isConsumer)
            || !await TryRemoveAsync(db, removal.With(PortMirrors.RemoveEmpty(bridge, mirror)), cancellationToken))
            await db.CommitAsync(removal, cancellationToken);
    }

    private static async Task PruneMirrorsAsync(OpenVSwitchDatabase db, Predicate<MirrorRow> filter, CancellationToken cancellationToken)
    {
        var view = db.View;
        foreach (var bridge in view.Bridges.Values)
        {
            foreach (var mirror in PortMirrors.ListMirrors(view, bridge).Where(m => m.IsEmpty && filter(m)))
                await TryRemoveAsync(db, PortMirrors.RemoveEmpty(bridge, mirror), cancellationToken);
        }
    }

    /// <returns>False if a port was added to the mirror in the meantime. Nothing has changed in that case.</returns>
    private static async Task<bool> TryRemoveAsync(OpenVSwitchDatabase db, OvsdbTransaction transaction, CancellationToken cancellationToken)
    {
        try
        {
            await db.CommitAsync(transaction, cancellationToken);
            return true;
        }
        catch (OvsdbException e) when (e.Code == OvsdbErrorCode.TimedOut)
        {
            return false;
        }
    }

    private static Task CommitIfAnyAsync(OpenVSwitchDatabase db, OvsdbTransaction transaction, CancellationToken cancellationToken) =>
        transaction.Operations.IsEmpty ? Task.CompletedTask : db.CommitAsync(transaction, cancellationToken);

    /// <summary>
    /// Serializes changes. Two changes based on the same rows would both create a missing mirror, and Open vSwitch allows duplicate mirror names.
    /// </summary>
    private Task<T> RunLockedAsync<T>(
        string database, string operation, Func<OpenVSwitchDatabase, WatchedBridges, Task<T>> work, CancellationToken cancellationToken) =>
        RunConnectedAsync(database, operation, async (db, watched) =>
        {
            var (previous, done) = (watched.LastChange, new TaskCompletionSource());
            watched.LastChange = done.Task;
            try
            {
                await previous;
                await db.RefreshAsync(cancellationToken);
                return await work(db, watched);
            }
            finally
            {
                done.SetResult();
            }
        }, cancellationToken);

    /// <summary>Runs an operation on current rows. Others write to these bridges too, and the monitor learns of their commits with a delay.</summary>
    private Task<T> RunAsync<T>(
        string database, string operation, Func<OpenVSwitchDatabase, WatchedBridges, Task<T>> work, CancellationToken cancellationToken) =>
        RunConnectedAsync(database, operation, async (db, watched) =>
        {
            await db.RefreshAsync(cancellationToken);
            return await work(db, watched);
        }, cancellationToken);

    private async Task<T> RunConnectedAsync<T>(
        string database, string operation, Func<OpenVSwitchDatabase, WatchedBridges, Task<T>> work, CancellationToken cancellationToken)
    {
        var server = database.Length > 0 ? $"Open vSwitch at {database}" : "Open vSwitch";
        try
        {
            var watched = await GetOrConnectAsync(database, cancellationToken);
            if (!watched.Database.Monitor.IsCurrent)
                throw new SwitchException(operation, $"{server} does not answer", isTransient: true);
            return await work(watched.Database, watched);
        }
        catch (OvsdbException e)
        {
            throw new SwitchException(operation, $"{server}: {e.Message}", e.IsTransient || e.IsOutcomeUnknown, e);
        }
    }

    private async Task<WatchedBridges> GetOrConnectAsync(string database, CancellationToken cancellationToken)
    {
        if (!_databases.TryGetValue(database, out var connecting))
            _databases[database] = connecting = ConnectAsync(database);
        try
        {
            return await connecting.WaitAsync(cancellationToken);
        }
        catch (Exception e) when (e is OvsdbException or SwitchException)
        {
            // The next call tries again.
            if (_databases.GetValueOrDefault(database) == connecting)
                _databases.Remove(database);
            throw;
        }
    }

    private async Task<WatchedBridges> ConnectAsync(string database)
    {
        using var deadline = new CancellationTokenSource(ConnectTimeout, time);
        try
        {
            var db = await OpenVSwitchDatabase.ConnectAsync(database.Length > 0 ? database : defaultEndpoint, time, null, deadline.Token);
            return new WatchedBridges(db, () => Changed?.Invoke());
        }
        catch (OperationCanceledException e)
        {
            throw new SwitchException("connect to Open vSwitch's database",
                $"{(database.Length > 0 ? database : defaultEndpoint)} does not answer within {ConnectTimeout.TotalSeconds:0} s", isTransient: true, e);
        }
    }
}
