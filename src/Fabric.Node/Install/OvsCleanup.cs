using System.Collections.Immutable;
using System.Globalization;
using Fabric.Agent.Features;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Node.Install;

/// <summary>Removes the bridges that are marked as Fabric's from OVSDB. Other bridges are kept.</summary>
internal sealed class OvsCleanup : IAsyncDisposable
{
    private static readonly TimeSpan OvsTimeout = TimeSpan.FromSeconds(10);

    private readonly OpenVSwitchDatabase _database;
    private readonly TimeProvider _time;

    private OvsCleanup(OpenVSwitchDatabase database, TimeProvider time) => (_database, _time) = (database, time);

    private IEnumerable<BridgeRow> Bridges => _database.View.Bridges.Values.Where(b => b.ExternalIds.GetValueOrDefault(ExternalIds.Owner) == b.Name);

    /// <summary>The pod names recorded on the ports.</summary>
    public ImmutableDictionary<AttachmentId, string> Pods => _database.View.Ports.Values
        .Select(p => (Id: p.ExternalIds.GetValueOrDefault(ExternalIds.Attachment), Namespace: p.ExternalIds.GetValueOrDefault(ExternalIds.PodNamespace),
            Name: p.ExternalIds.GetValueOrDefault(ExternalIds.PodName)))
        .Where(p => p.Name is not null && AttachmentId.TryParse(p.Id, CultureInfo.InvariantCulture, out _))
        .ToImmutableDictionary(p => AttachmentId.Parse(p.Id!, CultureInfo.InvariantCulture), p => $"{p.Namespace}/{p.Name}");

    /// <exception cref="IOException">Open vSwitch does not answer.</exception>
    public static async Task<OvsCleanup> OpenAsync(string database, TimeProvider time, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(OvsTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            return new OvsCleanup(await OpenVSwitchDatabase.ConnectAsync(database, time, null, linked.Token), time);
        }
        catch (Exception e) when (e is OvsdbException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw new IOException($"Open vSwitch does not answer at {database}: {e.Message}", e);
        }
    }

    /// <summary>Removes Fabric's bridges with their ports and flows, and the pods' ports on user-managed bridges.</summary>
    /// <exception cref="IOException">Open vSwitch rejects the change, or does not apply it.</exception>
    public async Task RemoveAsync(IEnumerable<HostCleanup> features, Action<string> report, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(OvsTimeout, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        foreach (var bridge in Bridges.ToList())
        {
            try
            {
                await FlowRestoreWait.ClearAsync(_database, linked.Token);
                var config = await _database.CommitAsync(OpenVSwitchTransactions.RemoveBridge(bridge), linked.Token);
                report($"bridge {bridge.Name} removed from Open vSwitch");
                await _database.WaitAppliedAsync(config, linked.Token);
            }
            catch (OvsdbException e)
            {
                throw new IOException($"bridge {bridge.Name} can't be removed: {e.Message}", e);
            }
            catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
            {
                throw new IOException($"removing bridge {bridge.Name} timed out; its devices remain until ovs-vswitchd runs", e);
            }
        }
        foreach (var port in _database.View.Ports.Values.Where(p => p.ExternalIds.ContainsKey(ExternalIds.Node)))
        {
            if (_database.View.Bridges.Values.FirstOrDefault(b => b.Ports.Contains(port.Uuid)) is not { } bridge)
                continue;
            try
            {
                await _database.CommitAsync(OpenVSwitchTransactions.RemovePort(bridge.Name, port.Uuid), linked.Token);
                report($"port {port.Name} removed from bridge {bridge.Name}");
                if (AttachmentId.TryParse(port.ExternalIds.GetValueOrDefault(ExternalIds.Attachment), CultureInfo.InvariantCulture, out var attachment))
                    await Task.WhenAll(features.Select(feature => feature.PortRemovedAsync(attachment)));
            }
            catch (OvsdbException e)
            {
                throw new IOException($"port {port.Name} can't be removed from bridge {bridge.Name}: {e.Message}", e);
            }
            catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
            {
                throw new IOException($"port {port.Name} can't be removed from bridge {bridge.Name}: ovsdb-server does not answer", e);
            }
        }
    }

    public ValueTask DisposeAsync() => _database.DisposeAsync();
}
