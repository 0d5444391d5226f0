using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>A feature that archives history outside the nodes.</summary>
public interface IArchiveConnector : IContribution
{
    /// <returns>Null if this cluster has no archive.</returns>
    Task<IHistoryArchive?> ConnectAsync(AgentClient agent, HistoryRange range, CancellationToken cancellationToken);
}

/// <summary>The archived history of one time range. Every method throws <see cref="CommandException"/> if the archive can't be reached.</summary>
public interface IHistoryArchive
{
    Task<ImmutableArray<NodeName>> ListNodesAsync(DateTimeOffset since, CancellationToken cancellationToken);

    /// <summary>The nodes that may have had a pod with this name or name prefix.</summary>
    Task<ImmutableArray<NodeName>> FindPodsAsync(string ns, string name, bool isPrefix, CancellationToken cancellationToken);

    /// <summary>The nodes on which a pod may have had an address.</summary>
    Task<ImmutableArray<NodeName>> FindAddressAsync(IpAddress address, CancellationToken cancellationToken);

    /// <returns>Null if the archive has no data for the node in the range.</returns>
    Task<ArchivedNode?> DescribeAsync(NodeName node, CancellationToken cancellationToken);

    /// <summary>Asks a node's agent for the time from which its own files are complete.</summary>
    /// <param name="node">Null for the agent of the admin socket.</param>
    Task<DateTimeOffset> ReadHistoryStartAsync(NodeName? node, CancellationToken cancellationToken);

    /// <exception cref="History.HistoryException">The archive has no usable data for the node in the range.</exception>
    Task<RestoredNode> RestoreAsync(NodeName node, string folder, CancellationToken cancellationToken);
}

/// <summary>The time range that a query needs.</summary>
/// <param name="Since">Null for a query about the state at one point in time, and the events that led to it.</param>
/// <param name="Until">Null for up to now.</param>
/// <param name="OnlyFile">Restricts the query to one of a node's files; null for all.</param>
public sealed record HistoryRange(DateTimeOffset? Since, DateTimeOffset? Until = null, string? OnlyFile = null)
{
    /// <summary>False if only running agents may answer.</summary>
    public bool UsesArchive { get; init; } = true;

    public bool Overlaps(DateTimeOffset from, DateTimeOffset to) => !(to <= Since) && !(from > Until);
}

/// <summary>The archived time range of a node. It may extend slightly beyond the requested range.</summary>
public sealed record ArchivedNode(NodeName Name, DateTimeOffset From, DateTimeOffset To, ImmutableArray<IpAddress> Addresses, ImmutableArray<Cidr> PodCidrs);

/// <summary>A node's files, restored from the archive.</summary>
/// <param name="Periods">Oldest first. There are several after a reinstallation or a gap.</param>
public sealed record RestoredNode(NodeName Node, ImmutableArray<RestoredPeriod> Periods, ImmutableArray<MissingHistory> Gaps)
{
    /// <summary>The last period's journal. Its folder also holds the flow records of all periods.</summary>
    public string Journal => Periods[^1].Journal;

    /// <summary>The end of the restored history, if that is before the end of the range and the node's agent does not answer.</summary>
    public DateTimeOffset? EndsAt { get; init; }

    /// <summary>The gaps for a query that reads only <see cref="Journal"/>.</summary>
    public IEnumerable<MissingHistory> JournalGaps => Periods is not [.., var earlier, var last] ? Gaps : Gaps.Add(new(
        $"its journal begins again at {Rfc3339TimeConverter.Text(last.From)}. For earlier history, query "
        + $"{Rfc3339TimeConverter.Text(earlier.To.AddMilliseconds(-1))} or earlier, with --until or --at", To: last.From));
}

/// <summary>A warning about history that is missing.</summary>
/// <param name="From">Null if the gap has no known beginning; the same for its end.</param>
public sealed record MissingHistory(string Text, DateTimeOffset? From = null, DateTimeOffset? To = null)
{
    public override string ToString() => Text;
}

/// <summary>A contiguous part of a node's history.</summary>
public sealed record RestoredPeriod(string Journal, DateTimeOffset From, DateTimeOffset To);
