using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Opens the data source for one <c>fabric why</c>: the journal files that the user named, else the agents, else this node's files.</summary>
internal sealed class WhySession(string adminSocket) : IDisposable
{
    private readonly AgentClient _agent = new(adminSocket);
    private readonly OfflineTraffic _files = new();

    /// <summary>The error of an agent that runs, and is too slow or fails.</summary>
    private CommandException? _agentFault;

    public EvidenceSource Source { get; private set; } = null!;

    /// <param name="journalPaths">Null if the user has named no journal.</param>
    /// <param name="mayBeLive">Whether the named journal's running agent may be queried instead, as in the agent's container.</param>
    /// <param name="range">Computes the time range, given the time of the newest evidence.</param>
    public async Task OpenAsync(string[]? journalPaths, bool mayBeLive, Func<DateTimeOffset, EvidenceQuery> range, CancellationToken cancellationToken)
    {
        if (mayBeLive && await TryGetStatusAsync(cancellationToken) is { } status
            && (journalPaths is null || journalPaths.SequenceEqual([status.Journal.Path])))
        {
            Dictionary<NodeName, string> localJournals =
                !_agent.IsRemote && File.Exists(status.Journal.Path) ? new() { [status.Node] = status.Journal.Path } : [];
            Source = await AgentEvidence.ConnectAsync(_agent, localJournals, range(DateTimeOffset.UtcNow), cancellationToken);
            return;
        }
        var paths = journalPaths ?? [HistoryOptions.DefaultJournal];
        if (_agentFault is not null && !paths.All(File.Exists))
            throw new CommandException(ExitCode.Unreachable, $"{_agentFault.Message}: ask again, or read its files with --journal", _agentFault);
        await _files.OpenAsync(paths, cancellationToken);
        var files = await FileEvidence.OpenAsync(_files.Nodes, range, cancellationToken);
        (files.AgentFault, Source) = (_agentFault?.Message, files);
    }

    public void Dispose()
    {
        (Source as IDisposable)?.Dispose();
        _files.Dispose();
        _agent.Dispose();
    }

    private async Task<StatusResult?> TryGetStatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await _agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken)).Answer;
        }
        catch (CommandException e) when (!_agent.IsRemote)
        {
            // The node's files can be read without its agent.
            _agentFault = e.InnerException is HttpRequestException ? null : e;
            return null;
        }
    }
}
