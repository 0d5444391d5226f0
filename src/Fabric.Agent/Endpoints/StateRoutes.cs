using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>The admin routes for the present state of the node and its cluster.</summary>
public sealed class StateRoutes(NodeReader reader, INodeJournal journal) : IAdminRoutes
{
    private readonly StreamTimes _times = new(journal, NodeEvents.Catalog);

    public IEnumerable<AdminRoute> Routes =>
    [
        new(AdminPaths.Status, StatusAsync),
        new(AdminPaths.Members, MembersAsync) { ChecksParameters = true },
        new(AdminPaths.Networks, async r => await r.WriteAsync(NodeResults.Networks(await reader.ReadAsync(r.Aborted)), AdminJson.Default.NetworksResult)),
        new(AdminPaths.Actors, async r => await r.WriteAsync(NodeResults.Actors(await reader.ReadAsync(r.Aborted)), AdminJson.Default.ActorsResult)),
        new(AdminPaths.Mesh, MeshAsync, "network"),
        new(AdminPaths.Ports, PortsAsync, "of"),
        new(AdminPaths.Ips, IpsAsync),
        new(AdminPaths.Flows, FlowsAsync),
    ];

    private async Task StatusAsync(AdminRequest request)
    {
        JournalRangeInfo journalRange;
        try
        {
            journalRange = JournalResults.Of(reader.JournalPath, await journal.ReadExtentAsync(request.Aborted));
        }
        catch (JournalException e)
        {
            // The status is requested when something is wrong, so it must not depend on a readable journal.
            journalRange = JournalResults.Of(reader.JournalPath, e);
        }
        await request.WriteAsync(NodeResults.Status(await reader.ReadAsync(request.Aborted), journalRange), AdminJson.Default.StatusResult);
    }

    /// <summary>With <c>watch=true</c>, writes a line now and one after each change, until the client disconnects. A burst of changes gives one line.</summary>
    private async Task MembersAsync(AdminRequest request)
    {
        var isWatch = request.Query.Count == 1 && request["watch"] == "true";
        if (isWatch)
            request.Context.Response.ContentType = AdminRoute.JsonLines;
        else
            request.AllowOnly();
        while (true)
        {
            var seen = reader.ClusterChanges.Count;
            await request.WriteAsync(NodeResults.Members(await reader.ReadAsync(request.Aborted)), AdminJson.Default.MembersResult);
            if (!isWatch)
                return;
            await reader.ClusterChanges.WaitAsync(seen, request.Aborted);
        }
    }

    private async Task MeshAsync(AdminRequest request)
    {
        var status = await reader.ReadAsync(request.Aborted);
        var networks = status.State.Networks;
        NetworkEvent.NetworkJoined? network = null;
        if (request["network"] is { } name && (!NetworkName.TryParse(name, null, out var wanted) || !networks.TryGetValue(wanted, out network)))
            throw new AdminException(404, PeerResults.NotInNetworkMessage(name, networks.Keys), "network", name, [.. networks.Keys.Select(n => n.Value)]);
        var since = await _times.ReadTunnelTimesAsync(status.State, network?.Network, request.Aborted);
        await request.WriteAsync(NodeResults.Mesh(status, since, network), AdminJson.Default.MeshResult);
    }

    private async Task PortsAsync(AdminRequest request)
    {
        var status = await reader.ReadAsync(request.Aborted);
        var result = PortResults.Ports(status.CurrentState, await _times.ReadPortTimesAsync(status.State, request.Aborted));
        if (request["of"] is { } name)
            result = result with { Ports = [.. result.Ports.Where(p => p.MatchesName(name))] };
        await request.WriteAsync(result, AdminJson.Default.PortsResult);
    }

    private async Task IpsAsync(AdminRequest request)
    {
        var status = await reader.ReadAsync(request.Aborted);
        await request.WriteAsync(
            PortResults.Ips(status.CurrentState, await _times.ReadPortTimesAsync(status.State, request.Aborted)), AdminJson.Default.IpsResult);
    }

    private async Task FlowsAsync(AdminRequest request)
    {
        var status = await reader.ReadAsync(request.Aborted);
        var result = await FlowResults.BuildAsync(status.CurrentState, status.ProgrammedFlows.Select(f => f.Text.Text), journal, request.Aborted);
        await request.WriteAsync(result, AdminJson.Default.FlowsResult);
    }
}
