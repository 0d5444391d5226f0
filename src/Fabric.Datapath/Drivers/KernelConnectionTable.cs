using System.Collections.Immutable;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Drivers;

/// <summary>The kernel datapath's connections, which are in the host's conntrack table.</summary>
/// <remarks>
/// Not flushed through Open vSwitch. It would copy the whole table into its main thread for each filter, which delays CNI ADDs, and version 3.1 stops
/// at the first SCTP entry.
/// </remarks>
/// <param name="onFailure">Receives the reason if the kernel refuses; the entries then time out.</param>
internal sealed class KernelConnectionTable(Action<string> onFailure) : IConnectionTable
{
    public Task FlushAsync(ImmutableArray<ZonedAddress> addresses, CancellationToken cancellationToken) =>
        RunAsync(table => table.ForgetInZones([.. addresses.Select(a => (a.Zone, a.Address.ToIPAddress()))]), cancellationToken);

    public Task FlushAsync(ImmutableArray<CtFlush> filters, CancellationToken cancellationToken) => RunAsync(table =>
    {
        foreach (var family in filters.GroupBy(f => (f.Reply.Source ?? f.Original.Source ?? f.Original.Destination ?? f.Reply.Destination)!.AddressFamily))
        {
            var byEndpoint = family.ToLookup(f => f.Reply.Source);
            table.ForgetWhere(family.Key, entry => byEndpoint[entry.Reply.Source].Concat(byEndpoint[null]).Any(filter => Matches(filter, entry)));
        }
    }, cancellationToken);

    private static bool Matches(CtFlush filter, ConntrackEntry entry) =>
        (filter.Zone ?? entry.Zone) == entry.Zone && (filter.Protocol == 0 || filter.Protocol == entry.Protocol)
        && Matches(filter.Original, entry.Original) && Matches(filter.Reply, entry.Reply);

    private static bool Matches(CtTuple filter, ConntrackTuple tuple) =>
        filter.Source?.Equals(tuple.Source) != false && filter.Destination?.Equals(tuple.Destination) != false
        && (filter.SourcePort == 0 || filter.SourcePort == tuple.SourcePort)
        && (filter.DestinationPort == 0 || filter.DestinationPort == tuple.DestinationPort);

    private async Task RunAsync(Action<HostConnections> flush, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Run(() =>
            {
                using var table = HostConnections.Open();
                flush(table);
            }, cancellationToken);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            onFailure(e.Message);
        }
    }
}
