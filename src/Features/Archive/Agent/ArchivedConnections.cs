using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>Gives <c>fabric policy test</c> the connections of dead and deleted nodes.</summary>
internal sealed class ArchivedConnections(ServerConnection server, TimeProvider time, ILogger<ArchivedConnections> log) : IArchivedConnections, ISegmentSource
{
    /// <summary>The timeout for reading all archived nodes. The policy test's result lists the nodes that were not read.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(45);

    public async Task<List<ConnectionsResult>> ReadAsync(
        IReadOnlySet<NodeName> excludedNodes, Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        var (since, results) = (time.GetUtcNow() - ConnectionsResult.Period, new List<ConnectionsResult>());
        var restore = new RangeRestore(this, new HistoryRange(since, OnlyFile: TrafficFile.Name));
        try
        {
            var archived = await GetAsync($"{ArchiveRoutes.Nodes}?{ArchiveRoutes.RangeQuery(since, null)}", ArchiveJson.Default.NodeList, deadline.Token);
            foreach (var node in archived.Nodes.Except(excludedNodes))
                results.AddRange(await ReadNodeAsync(restore, node, podFilter, limit, deadline.Token));
        }
        catch (Exception e) when (e is ArchiveException or JsonException or IOException or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            log.LogWarning("a policy test is incomplete, because archived nodes' connections can't be read: {Reason}", e.Message);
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

    /// <returns>None if the archive has no readable flow records of the node.</returns>
    private async Task<ConnectionsResult[]> ReadNodeAsync(
        RangeRestore restore, NodeName node, Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken)
    {
        var folder = Directory.CreateTempSubdirectory("fabric-archive-");
        try
        {
            var (restored, now) = (await restore.RestoreAsync(node, folder.FullName, cancellationToken), time.GetUtcNow());
            var result = RecordedConnections.Read(
                TrafficFile.PathForJournal(restored.Journal), node, now, _ => false, podFilter, null, limit, cancellationToken);
            return [result with { Since = now - ConnectionsResult.Period, Fault = restored.Gaps.FirstOrDefault() }];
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
