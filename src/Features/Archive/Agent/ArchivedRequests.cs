using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>Gives <c>fabric what-if</c> the connections of dead and deleted nodes.</summary>
internal sealed class ArchivedRequests(ServerConnection server, TimeProvider time, ILogger<ArchivedRequests> log) : IArchivedRequests, ISegmentSource
{
    /// <summary>The timeout for reading all archived nodes. The result lists the nodes that were not read.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(45);

    public async Task<List<NodeRequests>> ReadAsync(IReadOnlySet<NodeName> excludedNodes, RequestQuery query, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        var (since, results) = (query.Since, new List<NodeRequests>());
        var restore = new RangeRestore(this, new HistoryRange(since, OnlyFile: TrafficFile.Name));
        try
        {
            var archived = await GetAsync($"{ArchiveRoutes.Nodes}?{ArchiveRoutes.RangeQuery(since, null)}", ArchiveJson.Default.NodeList, deadline.Token);
            foreach (var node in archived.Nodes.Except(excludedNodes))
                results.AddRange(await ReadNodeAsync(restore, node, query, deadline.Token));
        }
        catch (Exception e) when (e is ArchiveException or JsonException or IOException or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            log.LogWarning("a prediction is incomplete, because archived nodes' connections can't be read: {Reason}", e.Message);
        }

        return results;
    }

    public Task<SegmentList> ListAsync(NodeName node, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken) =>
        GetAsync($"{ArchiveRoutes.Segments}?node={node}&{ArchiveRoutes.RangeQuery(since, until)}", ArchiveJson.Default.SegmentList, cancellationToken);

    public async Task<byte[]?> ReadAsync(SegmentId id, CancellationToken cancellationToken)
    {
        try
        {
            return await server.SendAsync($"{ArchiveRoutes.Segment}?key={id.Key}", null, cancellationToken);
        }
        catch (ArchiveException e) when (e.Status == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    /// <exception cref="JournalException">The node's flow records are missing or damaged.</exception>
    internal static NodeRequests ReadRestored(RestoredNode restored, RequestQuery query, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var requests = RequestReader.Read(TrafficFile.PathForJournal(restored.Journal), restored.Node, query, now, _ => false, dns: null, cancellationToken);
        // Only the query's period is restored, so a late first record may just mean that the node was idle. The segments show when its history begins.
        var archivedSince = restored.Periods[0].From;
        return requests with { Since = archivedSince > query.Since ? archivedSince : query.Since, Fault = restored.Gaps.FirstOrDefault()?.Text };
    }

    /// <returns>None if the archive has no readable flow records of the node.</returns>
    private async Task<NodeRequests[]> ReadNodeAsync(RangeRestore restore, NodeName node, RequestQuery query, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateTempSubdirectory("fabric-archive-");
        try
        {
            return [ReadRestored(await restore.RestoreAsync(node, folder.FullName, cancellationToken), query, time.GetUtcNow(), cancellationToken)];
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            return [];
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> json, CancellationToken cancellationToken) =>
        JsonSerializer.Deserialize(await server.SendAsync(path, null, cancellationToken), json) ?? throw new JsonException("the server's answer is null");
}
