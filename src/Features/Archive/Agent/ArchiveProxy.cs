using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.History;

namespace Fabric.Archive.Agent;

/// <summary>The admin routes through which commands read the history server, and learn whether they need it.</summary>
internal sealed class ArchiveProxy(ServerConnection server, Uploader uploader, NodeReader reader, EventLoop loop, TimeProvider time) : IAdminRoutes
{
    private static readonly TimeSpan s_flushTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Each answer passes through the agent's memory.</summary>
    private readonly SemaphoreSlim _requests = new(4);

    public IEnumerable<AdminRoute> Routes =>
    [
        new(ArchiveRoutes.Nodes, ForwardAsync, "since", "until"),
        new(ArchiveRoutes.Segments, ForwardAsync, "node", "since", "until"),
        new(ArchiveRoutes.Index, ForwardAsync, "prefix", "since", "until"),
        new(ArchiveRoutes.Segment, ForwardAsync, "key") { ContentType = "application/octet-stream" },
        new(ArchiveRoutes.Horizon, HorizonAsync, "since"),
    ];

    private async Task ForwardAsync(AdminRequest request)
    {
        await _requests.WaitAsync(request.Aborted);
        try
        {
            var answer = await server.SendAsync($"{request.Context.Request.Path}{request.Context.Request.QueryString}", null, request.Aborted);
            await request.Context.Response.BodyWriter.WriteAsync(answer, request.Aborted);
        }
        catch (ArchiveException e)
        {
            throw new AdminException((int)e.Status, e.Message);
        }
        finally
        {
            _requests.Release();
        }
    }

    private async Task HorizonAsync(AdminRequest request)
    {
        var since = request.TimeOf("since", time.GetUtcNow());
        try
        {
            var horizon = await NodeExport.ReadHorizonAsync(reader.JournalPath, request.Aborted);
            // The command will read this node from the archive.
            if (since < horizon)
                await loop.RunAsync(() => uploader.FlushAsync(s_flushTimeout));
            await request.WriteAsync(new NodeHorizon(horizon), ArchiveJson.Default.NodeHorizon);
        }
        catch (HistoryException e)
        {
            throw new AdminException(503, e.Message);
        }
    }
}
