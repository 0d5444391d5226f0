using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>The admin routes that list the node journal's events, export the journal, and verify it against Open vSwitch and the kernel.</summary>
/// <param name="verifier">Null if there is nothing to compare with.</param>
public sealed class JournalRoutes(NodeReader reader, INodeJournal journal, Verifier? verifier, TimeProvider time) : IAdminRoutes
{
    private readonly SemaphoreSlim _copying = new(1);

    public IEnumerable<AdminRoute> Routes =>
    [
        new(AdminPaths.Events, EventsAsync) { ChecksParameters = true, ContentType = AdminRoute.JsonLines },
        new(AdminPaths.Journal, ExportAsync, "since") { ContentType = "application/gzip" },
        new(AdminPaths.Verification, VerifyAsync),
    ];

    /// <exception cref="AdminException">A parameter is invalid.</exception>
    public static EventQuery EventQueryOf(AdminRequest request, DateTimeOffset now)
    {
        var (query, error) = EventQueryText.Parse(request.Query.SelectMany(p => p.Value.Select(v => KeyValuePair.Create(p.Key, v ?? ""))), now);
        return query ?? throw new AdminException(400, error!);
    }

    private async Task EventsAsync(AdminRequest request)
    {
        var query = EventQueryOf(request, time.GetUtcNow());
        var filter = new EventFilter(query, NodeEvents.Catalog);
        if (filter.FiltersByPod)
        {
            foreach (var (attachment, port) in (await reader.ReadAsync(request.Aborted)).State.Ports)
                filter.AddAttachment(attachment, port.Request?.Pod);
        }
        await new EventStream(journal, NodeEvents.Catalog, query, filter).WriteAsync(request.Context.Response, request.Aborted);
    }

    private async Task VerifyAsync(AdminRequest request)
    {
        if (verifier is null)
            throw new AdminException(503, "this agent has no Open vSwitch and no kernel to compare with");
        try
        {
            await request.WriteAsync(await verifier.VerifyAsync(request.Aborted), AdminJson.Default.Verification);
        }
        catch (HistoryException e)
        {
            throw new AdminException(503, e.Message);
        }
    }

    /// <remarks>Only one export runs at a time: several could fill the disk, and then no pod could be attached.</remarks>
    private async Task ExportAsync(AdminRequest request)
    {
        var since = request.TimeOf("since", time.GetUtcNow());
        await _copying.WaitAsync(request.Aborted);
        try
        {
            await SendCopyAsync(request, since);
        }
        finally
        {
            _copying.Release();
        }
    }

    /// <summary>Sends a copy, so that the journal may change meanwhile. The copy is stored next to the journal until it has been sent.</summary>
    private async Task SendCopyAsync(AdminRequest request, DateTimeOffset? since)
    {
        var (path, cancellationToken) = (reader.JournalPath, request.Aborted);
        var bundle = $"{path}.sent{JournalBundle.Extension}";
        try
        {
            // An agent that was killed during an export may have left its copy behind.
            foreach (var leftover in Directory.GetFiles(Path.GetDirectoryName(bundle)!, $"{Path.GetFileName(bundle)}*"))
                File.Delete(leftover);
            // Allow for the copy and its compressed form. A full disk would prevent pods from being attached.
            var bytes = 3 * FeatureJournal.All.Select(feature => feature.SiblingPath(path)).Prepend(path)
                .Select(SymbolicLinks.Resolve).Sum(f => f.Exists ? f.Length : 0);
            if (new DriveInfo(Path.GetDirectoryName(bundle)!).AvailableFreeSpace < bytes)
                throw new AdminException(503, $"a copy of the journal needs {bytes >> 20} MiB of free space beside {path}: free some disk space");
            await using (var history = await NodeHistory.OpenAsync(path, cancellationToken))
            {
                var from = since is { } start ? await JournalBundle.FindStartAsync(history, start, cancellationToken) : null;
                await JournalBundle.ExportAsync(history, bundle, from, null, null, cancellationToken);
            }
            await using var file = File.OpenRead(bundle);
            await file.CopyToAsync(request.Context.Response.Body, cancellationToken);
        }
        finally
        {
            File.Delete(bundle);
        }
    }
}
