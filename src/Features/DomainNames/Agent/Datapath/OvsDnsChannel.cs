using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>
/// Exchanges intercepted DNS answers with the bridge over dedicated OpenFlow connections, so that they never wait behind the reconciler's bundles and dumps.
/// The first connection sends all flow changes.
/// </summary>
internal sealed class OvsDnsChannel(Action changed) : IDnsChannel
{
    private readonly List<OpenFlowConnection> _connections = [];

    /// <param name="changed">Called after flows have changed.</param>
    public static async Task<IDnsChannel> ConnectAsync(
        string runDirectory, string bridge, Action<PacketIn> received, Action changed, TimeProvider time, CancellationToken cancellationToken)
    {
        var channel = new OvsDnsChannel(changed);
        try
        {
            foreach (var id in Enumerable.Range(DnsLayout.ControllerId, DnsLayout.Controllers))
            {
                var connection = await OpenFlowConnection.ConnectAsync($"unix:{runDirectory}/{bridge}.mgmt", time, null, cancellationToken);
                channel._connections.Add(connection);
                await connection.SetControllerIdAsync((ushort)id, cancellationToken);
                // Subscribing to packet-ins also sets the bridge's fragment handling, which must match the reconciler's setting.
                await connection.SetFragmentHandlingAsync(FragmentHandling.NxMatch, cancellationToken);
                await connection.ReceivePacketsAsync(received, cancellationToken);
            }
            return channel;
        }
        catch
        {
            await channel.DisposeAsync();
            throw;
        }
    }

    public async Task<IReadOnlyList<Flow>> DumpAsync(CancellationToken cancellationToken) =>
    [
        .. (await _connections[0].DumpFlowsAsync(new FlowFilter { Cookie = DnsLayout.Cookie, CookieMask = ulong.MaxValue }, cancellationToken))
            .Where(flow => !DnsFlows.IsTemporary(flow)),
    ];

    public Task<IReadOnlyList<MeterStatistics>> ReadMetersAsync(CancellationToken cancellationToken) =>
        _connections[^1].DumpMeterStatisticsAsync(null, cancellationToken);

    public Task DrainAsync(CancellationToken cancellationToken) => Task.WhenAll(_connections.Select(c => c.BarrierAsync(cancellationToken)));

    public async Task SendAsync(IReadOnlyList<FlowMod> changes, IReadOnlyList<PacketOut> packets, CancellationToken cancellationToken)
    {
        await _connections[0].ApplyAsync(changes, packets, cancellationToken);
        if (changes.Count > 0)
            changed();
        if (_connections.Find(connection => connection.Disconnected.IsCompleted) is { } lost)
            throw await lost.Disconnected;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
            await connection.DisposeAsync();
    }
}
