using System.Globalization;
using Fabric.Agent.Endpoints;

namespace Fabric.VirtualIps.Agent;

/// <summary>The admin routes for virtual IPs: their owners, and the nodes that announce them.</summary>
/// <param name="read">Called on the event loop.</param>
public sealed class AddressRoutes(NodeReader reader, Func<(ClusterAddresses.State? Addresses, KnownAssignments Assignments)> read) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes => [new(VirtualIpPaths.Addresses, AddressesAsync), new(VirtualIpPaths.AddressAssignments, AssignmentsAsync, "after")];

    private async Task AddressesAsync(AdminRequest request)
    {
        var status = await reader.ReadAsync(request.Aborted);
        var (addresses, assignments) = await reader.OnLoopAsync(() => Task.FromResult(read()), request.Aborted);
        var result = VirtualIpResults.Addresses(status.CurrentState, addresses ?? new ClusterAddresses().Initial, assignments.State,
            NodeResults.Cluster(status.Cluster));
        await request.WriteAsync(result, VirtualIpResultJson.Default.AddressesResult);
    }

    private async Task AssignmentsAsync(AdminRequest request)
    {
        var text = request.Query["after"].ToString();
        if (!long.TryParse(text.Length == 0 ? "0" : text, NumberStyles.None, CultureInfo.InvariantCulture, out var after))
            throw new AdminException(400, "after must be an event's sequence number, 0 or greater", "after", text);
        var assignments = await reader.OnLoopAsync(() => Task.FromResult(read().Assignments), request.Aborted);
        await request.Context.Response.BodyWriter.WriteAsync(assignments.ToJson(after), request.Aborted);
    }
}
