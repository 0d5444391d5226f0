using System.Globalization;
using Fabric.Agent.Endpoints;

namespace Fabric.VirtualIps.Agent;

/// <summary>The admin routes for virtual IPs: their owners, and the nodes that announce them.</summary>
/// <param name="read">Called on the event loop.</param>
public sealed class AddressRoutes(NodeReader reader, Func<(ClusterAddresses.State? Addresses, KnownPlaces Places)> read) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes => [new(VirtualIpPaths.Addresses, AddressesAsync), new(VirtualIpPaths.AddressPlaces, AssignmentsAsync, "after")];

    private async Task AddressesAsync(AdminRequest request)
    {
        var facts = await reader.ReadAsync(request.Aborted);
        var (addresses, places) = await reader.OnLoopAsync(() => Task.FromResult(read()), request.Aborted);
        var answer = FloatingAnswers.Addresses(facts.Now, addresses ?? new ClusterAddresses().Initial, places.State, NodeAnswers.Cluster(facts.Cluster));
        await request.WriteAsync(answer, VirtualIpAnswerJson.Default.AddressesAnswer);
    }

    private async Task AssignmentsAsync(AdminRequest request)
    {
        var text = request.Query["after"].ToString();
        if (!long.TryParse(text.Length == 0 ? "0" : text, NumberStyles.None, CultureInfo.InvariantCulture, out var after))
            throw new AdminException(400, "after is the number of an event, from 0 on", "after", text);
        var known = await reader.OnLoopAsync(() => Task.FromResult(read().Places), request.Aborted);
        await request.Context.Response.BodyWriter.WriteAsync(known.ToJson(after), request.Aborted);
    }
}
