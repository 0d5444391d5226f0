using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Unixctl;
using Fabric.Policy;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>Installs the flows of filter bridges through their management sockets.</summary>
/// <remarks>Lives on the event loop. It works on one bridge at a time.</remarks>
/// <param name="runDirectory">Where the agent's own Open vSwitch keeps its sockets.</param>
internal sealed class OvsPortFilters(
    OvsUserBridges bridges, NodeProjection projection, string runDirectory, TimeProvider time, ILogger<OvsPortFilters> log) : IPortFilters, IAsyncDisposable
{
    private readonly Dictionary<AttachmentId, (FilterConnection Connection, DatapathFlowPurge? Purge)> _open = [];
    private readonly Dictionary<string, DatapathFlowPurge> _purges = [];
    private readonly PodTables _podTables = new(projection);
    private readonly SemaphoreSlim _turn = new(1);
    private readonly CancellationTokenSource _closing = new();

    public Action? Changed { get; set; }

    public async Task ApplyAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        var isEnforced = FilterOf(request.Attachment) is null || await InstallAsync(request, cancellationToken);
        if (isEnforced)
            await _podTables.RemoveAsync(request, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        Changed = null;
        await _closing.CancelAsync();
        foreach (var (connection, _) in _open.Values.ToArray())
            await connection.DisposeAsync();
    }

    private PortFilter? FilterOf(AttachmentId attachment) =>
        projection.State.Ports.GetValueOrDefault(attachment)?.Request is { } request ? PortFilter.Of(request, projection.State.Policies) : null;

    /// <returns>False if there is no bridge, because the policy is newer than the last comparison of the ports.</returns>
    private async Task<bool> InstallAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            if (await bridges.FindFilterAsync(request.UserBridge!.Database, request.HostInterface, cancellationToken) is not { } bridge)
                return false;
            if (!_open.TryGetValue(request.Attachment, out var open) || !open.Connection.IsOpenTo(bridge.Uuid))
                open = await OpenAsync(request, bridge, cancellationToken);
            if (FilterOf(request.Attachment) is { } filter && await open.Connection.ApplyAsync(filter, cancellationToken))
                open.Purge?.Schedule(_closing.Token);
            return true;
        }
        catch (Exception e) when (e is OpenFlowException or UnixctlException)
        {
            throw new SwitchException($"enforce the policies of {request.Attachment}", $"the filter bridge of {request.HostInterface}: {e.Message}",
                isTransient: true, e);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<(FilterConnection, DatapathFlowPurge?)> OpenAsync(
        PortEvent.AttachmentRequested request, BridgeRow bridge, CancellationToken cancellationToken)
    {
        if (_open.Remove(request.Attachment, out var outdated))
            await outdated.Connection.DisposeAsync();
        var directory = RunDirectoryOf(request.UserBridge!.Database);
        var zone = FilterBridge.ZoneOf(bridge)!.Value;
        var openFlow = await OpenFlowConnection.ConnectAsync($"unix:{directory}/{bridge.Name}.mgmt", time, null, cancellationToken);
        try
        {
            // Entries from the zone's last user have old TCP windows, and would make the packets of the same connections invalid.
            if (bridges.UnflushedFilters.Contains(bridge.Name))
                await openFlow.FlushZoneAsync(zone, cancellationToken);
            bridges.UnflushedFilters.Remove(bridge.Name);
            var purge = await PurgeOfAsync(directory, bridge, cancellationToken);
            var connection = new FilterConnection(openFlow, bridge.Uuid, zone, await ReadPodConnectionsAsync(request, cancellationToken), time);
            await connection.WatchAsync(() => OnChanged(request.Attachment, connection, bridge.Uuid), cancellationToken);
            return _open[request.Attachment] = (connection, purge);
        }
        catch
        {
            await openFlow.DisposeAsync();
            throw;
        }
    }

    private void OnChanged(AttachmentId attachment, FilterConnection connection, Guid bridge)
    {
        if (!connection.IsOpenTo(bridge) && _open.GetValueOrDefault(attachment).Connection == connection)
        {
            _open.Remove(attachment);
            _ = connection.DisposeAsync().AsTask();
        }
        Changed?.Invoke();
    }

    /// <summary>Open vSwitch keeps the sockets of its bridges beside that of its database. One at a TCP address is taken to be the agent's own.</summary>
    private string RunDirectoryOf(string database) =>
        database.Length > 0 && OvsdbEndpoint.Parse(database).Path is { } path ? Path.GetDirectoryName(path)! : runDirectory;

    private async Task<DatapathFlowPurge?> PurgeOfAsync(string directory, BridgeRow bridge, CancellationToken cancellationToken)
    {
        try
        {
            var features = await DatapathFeatures.ReadAsync(UnixctlClient.Find(directory), bridge.Name, cancellationToken);
            if (!DatapathFlowPurge.IsNeeded(bridge.DatapathType, features.Version))
                return null;
        }
        catch (UnixctlException)
        {
            // A purge would need the same socket.
            return null;
        }
        return _purges.TryGetValue(directory, out var purge) ? purge : _purges[directory] = new DatapathFlowPurge(directory, time);
    }

    private async Task<IReadOnlyList<PodConnection>> ReadPodConnectionsAsync(PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        try
        {
            return await KernelCall.RunAsync("read the pod's sockets", () =>
            {
                using var pod = LinuxSandbox.Find(request.Sandbox);
                return pod is null ? [] : PodConnection.Read(pod, request.Attachment.IfName);
            }, cancellationToken);
        }
        catch (KernelException e)
        {
            log.LogWarning("the connections of {Attachment} may stall until their clients send: {Reason}", request.Attachment, e.Message);
            return [];
        }
    }
}
