using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.History;

namespace Fabric.Archive.Agent;

/// <summary>The admin routes through which the CLI reads the history server, and learns how far back this node's own history goes.</summary>
internal sealed class ArchiveProxy(ServerConnection server, Uploader uploader, NodeReader reader, EventLoop loop, TimeProvider time) : IAdminRoutes
{
    private static readonly TimeSpan s_flushTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Limits concurrent requests, because each response is buffered in the agent's memory.</summary>
    private readonly SemaphoreSlim _requests = new(4);

    public IEnumerable<AdminRoute> Routes =>
    [
        new(ArchiveRoutes.Nodes, ForwardAsync, "since", "until"),
        new(ArchiveRoutes.Segments, ForwardAsync, "node", "since", "until"),
        new(ArchiveRoutes.Index, ForwardAsync, "prefix", "since", "until"),
        new(ArchiveRoutes.Segment, ForwardAsync, "key") { ContentType = "application/octet-stream" },
        new(ArchiveRoutes.HistoryStart, ServeHistoryStartAsync, "since"),
    ];

    private async Task ForwardAsync(AdminRequest request)
    {
        await _requests.WaitAsync(request.Aborted);
        try
        {
            var response = await server.SendAsync($"{request.Context.Request.Path}{request.Context.Request.QueryString}", null, request.Aborted);
            await request.Context.Response.BodyWriter.WriteAsync(response, request.Aborted);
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

    private async Task ServeHistoryStartAsync(AdminRequest request)
    {
        var since = request.TimeOf("since", time.GetUtcNow());
        try
        {
            var historyStart = await NodeExporter.ReadHistoryStartAsync(reader.JournalPath, request.Aborted);
            // The range begins before the local history, so the CLI will read the archive. Upload the newest history first.
            if (since < historyStart)
                await loop.RunAsync(() => uploader.FlushAsync(s_flushTimeout));
            await request.WriteAsync(new NodeHistoryStart(historyStart), ArchiveJson.Default.NodeHistoryStart);
        }
        catch (HistoryException e)
        {
            throw new AdminException(503, e.Message);
        }
    }
}
