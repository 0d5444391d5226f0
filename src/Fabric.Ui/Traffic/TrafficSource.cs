using System.Diagnostics;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Traffic;

/// <summary>Reads flow records from the agents, or from the files beside the journals. Thread-safe.</summary>
internal sealed class TrafficSource(JournalSource journals)
{
    /// <summary>The limit for all nodes together, about 60 MB. Each node returns its denied and largest flows first.</summary>
    private const int MaxRecords = 50_000;

    private readonly SemaphoreSlim _lock = new(1);
    private (DateTimeOffset? At, long ReadTimestamp, ClusterTraffic Traffic)? _cachedHour;

    /// <summary>How often live views reload the records.</summary>
    public static TimeSpan RefreshInterval { get; } = TimeSpan.FromSeconds(10);

    /// <param name="at">The end of the time range; null for the newest records.</param>
    public Task<ClusterTraffic> ReadRangeAsync(DateTimeOffset? at, TimeSpan length, TrafficFilter filter, CancellationToken cancellationToken) => ReadAsync(
        new TrafficQuery((at ?? LatestTime()) - length, at, filter) { Limit = Math.Clamp(MaxRecords / journals.Nodes.Length, 1, TrafficQuery.DefaultLimit) },
        cancellationToken);

    /// <summary>All traffic of the hour before a moment. Several views show it at once, so the last result is cached.</summary>
    public async Task<ClusterTraffic> ReadLastHourAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            if (_cachedHour is not { } cached || cached.At != at || Stopwatch.GetElapsedTime(cached.ReadTimestamp) > RefreshInterval / 2)
            {
                var traffic = await ReadRangeAsync(at, TimeSpan.FromHours(1), TrafficFilter.All, cancellationToken);
                _cachedHour = cached = (at, Stopwatch.GetTimestamp(), traffic);
            }
            return cached.Traffic;
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>Nodes without records are listed in the result instead of causing an error.</summary>
    public async Task<ClusterTraffic> ReadAsync(TrafficQuery query, CancellationToken cancellationToken)
    {
        if (journals.AdminSocket is not { } socket)
            return await Task.Run(() => ClusterTraffic.Read(journals.Nodes.Select(n => (n.Node, n.History.Path)), query, cancellationToken), cancellationToken);
        try
        {
            using var agent = new AgentClient(socket);
            return await ClusterTraffic.QueryAsync(agent, null, query, cancellationToken);
        }
        catch (CommandException e)
        {
            return ClusterTraffic.Of([], [new UnresponsiveNode(journals.Nodes[0].Node, e.Message)], query.Filter);
        }
    }

    private DateTimeOffset LatestTime() => journals.IsLive ? DateTimeOffset.UtcNow : journals.Nodes.Max(n => n.History.Extent.LastTime!.Value);
}
