using System.Collections.Immutable;
using Fabric.Agent.Endpoints;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>The admin route by which the leader probes a link that only other nodes have.</summary>
internal sealed class ProbeRoutes(NodeReader reader, ClusterAssignments cluster, LinkProbe probe) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes => [new(VirtualIpPaths.AddressProbe, ProbeAsync, "interface", "addresses")];

    private async Task ProbeAsync(AdminRequest request)
    {
        if (request["interface"] is not { } link || !InterfaceName.TryParse(link, null, out _))
            throw new AdminException(400, "interface must be the name of one of this node's interfaces", "interface", request["interface"]);
        var state = await reader.OnLoopAsync(() => Task.FromResult(cluster.Addresses), request.Aborted);
        var addresses = Parse(request["addresses"] ?? "", [.. state?.Pools.Values.SelectMany(ranges => ranges) ?? []]);
        ImmutableArray<ForeignAddress> found;
        try
        {
            found = await probe.RunAsync(link, addresses, request.Aborted);
        }
        catch (IOException e)
        {
            throw new AdminException(503, e.Message, "interface", link);
        }
        await request.WriteAsync(found, ProbeJson.Default.ImmutableArrayForeignAddress);
    }

    /// <summary>Accepts only the pools' addresses, so that the route can't scan a network.</summary>
    private static ImmutableArray<IpAddress> Parse(string text, AddressRange[] pools)
    {
        var parts = text.Split(',');
        if (parts.Length > ILanProber.MaxAddresses)
            throw new AdminException(400, $"addresses must have at most {ILanProber.MaxAddresses} entries", "addresses");
        return
        [
            .. parts.Select(part => IpAddress.ParseOrNull(part) is { } address && pools.Any(range => range.Contains(address)) ? address
                : throw new AdminException(400, "addresses must be addresses of AddressPools, separated by commas", "addresses", part)),
        ];
    }
}
