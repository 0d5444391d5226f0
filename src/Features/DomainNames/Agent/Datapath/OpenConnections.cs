using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Fabric.Ovs.Unixctl;

namespace Fabric.DomainNames.Agent;

/// <summary>Lists the conntrack table of the bridge's datapath, off the event loop.</summary>
internal sealed class OpenConnections(string datapathType, string runDirectory)
{
    /// <inheritdoc cref="ConnectionLister"/>
    public Task<bool> ListAsync(Action<IpAddress, IpAddress> onConnection, CancellationToken cancellationToken) => Task.Run(async () =>
    {
        try
        {
            if (!DatapathTypes.IsKernel(datapathType))
                return await ListUserspaceAsync(onConnection, cancellationToken);
            using var table = HostConnections.Open();
            table.List(report => onConnection(IpAddress.From(report.Entry.Original.Source), IpAddress.From(report.Entry.Original.Destination)));
            return true;
        }
        catch (Exception e) when (e is UnixctlException or NetlinkException or SystemCallException)
        {
            return false;
        }
    }, cancellationToken);

    private async Task<bool> ListUserspaceAsync(Action<IpAddress, IpAddress> onConnection, CancellationToken cancellationToken)
    {
        var vswitchd = UnixctlClient.Find(runDirectory);
        if (await ConntrackDump.CountAsync(vswitchd, datapathType, cancellationToken) > ConntrackDump.MaxUserspaceEntries)
            return false;
        await foreach (var connection in ConntrackDump.ReadAsync(vswitchd, datapathType, zone: null, cancellationToken))
            onConnection(IpAddress.From(connection.Source), IpAddress.From(connection.Target));
        return true;
    }
}
