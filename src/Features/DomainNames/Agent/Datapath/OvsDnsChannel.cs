using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>An OpenFlow connection of its own, so that an answer never waits behind the reconciler's bundles and dumps.</summary>
internal sealed class OvsDnsChannel(OpenFlowConnection connection, Action changed) : IDnsChannel
{
    /// <param name="changed">Called after flows have changed.</param>
    public static async Task<IDnsChannel> ConnectAsync(
        string runDirectory, string bridge, Action<PacketIn> received, Action changed, TimeProvider time, CancellationToken cancellationToken)
    {
        var connection = await OpenFlowConnection.ConnectAsync($"unix:{runDirectory}/{bridge}.mgmt", time, null, cancellationToken);
        try
        {
            await connection.SetControllerIdAsync(DnsLayout.ControllerId, cancellationToken);
            // Asking for packets also sets the whole bridge's fragment handling, which must stay as the reconciler has it.
            await connection.SetFragmentHandlingAsync(FragmentHandling.NxMatch, cancellationToken);
            await connection.ReceivePacketsAsync(received, cancellationToken);
            return new OvsDnsChannel(connection, changed);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public async Task<IReadOnlyList<Flow>> DumpAsync(CancellationToken cancellationToken) =>
    [
        .. (await connection.DumpFlowsAsync(new FlowFilter { Cookie = DnsLayout.Cookie, CookieMask = ulong.MaxValue }, cancellationToken))
            .Where(flow => flow.Table != (byte)DnsLayout.LeaseTable),
    ];

    public async Task SendAsync(IReadOnlyList<FlowMod> changes, IReadOnlyList<PacketOut> packets, CancellationToken cancellationToken)
    {
        await connection.ApplyAsync(changes, packets, cancellationToken);
        if (changes.Count > 0)
            changed();
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
