using System.Collections.Immutable;
using System.Diagnostics;
using Fabric.Cli;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Holds the nodes' open journals for the web UI, and refreshes them as they grow.</summary>
/// <remarks>
/// Thread-safe. Cluster-wide queries that must be fast use
/// <see cref="Nodes"/>, which are already open.
/// </remarks>
internal sealed class JournalSource : IAsyncDisposable
{
    /// <summary>How long a replaced journal stays open for queries in progress.</summary>
    private static readonly TimeSpan CloseDelay = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan MinPollInterval = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a refresh, as a multiple of its duration. This limits the load on this host and on the agents.</summary>
    private const int PauseFactor = 20;

    private readonly IJournalProvider _provider;
    private readonly Queue<(NodeJournal Journal, long ReplacedAt)> _replaced = [];
    private CurrentJournals _current = new([], ImmutableSortedDictionary<NodeName, string>.Empty);

    private JournalSource(IJournalProvider provider) => _provider = provider;

    /// <summary>A short description of the journals' source.</summary>
    public string Description => _provider.Name;

    /// <summary>Whether the journals come from a running cluster.</summary>
    public bool IsLive => _provider is ClusterJournals;

    /// <summary>The admin socket of the agent that supplies the journals; null when reading files.</summary>
    public string? AdminSocket => (_provider as ClusterJournals)?.AdminSocket;

    /// <summary>The open journals, sorted by node and then oldest first. Don't keep them: they are closed some time after a refresh replaces them.</summary>
    public ImmutableArray<NodeJournal> Nodes => _current.Nodes;

    /// <summary>The nodes whose journals could not be opened or refreshed, each with the reason.</summary>
    public ImmutableSortedDictionary<NodeName, string> Missing => _current.Missing;

    /// <summary>Raised on any thread when <see cref="Nodes"/> has changed.</summary>
    public event Action? Refreshed;

    /// <exception cref="CommandException">No journal is available.</exception>
    /// <exception cref="HistoryException">A specified file is missing or is not a journal.</exception>
    public static async Task<JournalSource> OpenAsync(UiRequest request, CancellationToken cancellationToken) =>
        await OpenAsync(await CreateProviderAsync(request, cancellationToken), cancellationToken);

    /// <exception cref="CommandException">No journal is available.</exception>
    public static async Task<JournalSource> OpenAsync(IJournalProvider provider, CancellationToken cancellationToken)
    {
        var source = new JournalSource(provider);
        try
        {
            await source.RefreshAsync(cancellationToken);
            return source.Nodes.IsEmpty
                ? throw new CommandException(ExitCode.Unreachable, [.. source.Missing.Select(m => $"no journal of node {m.Key}: {m.Value}")])
                : source;
        }
        catch
        {
            await source.DisposeAsync();
            throw;
        }
    }

    /// <summary>Refreshes the journals periodically until cancelled.</summary>
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (startedAt, missing, hasChanged) = (Stopwatch.GetTimestamp(), Missing, false);
            try
            {
                hasChanged = await RefreshAsync(cancellationToken);
            }
            catch (Exception e) when (e is CommandException or HistoryException or Actors.JournalException or IOException)
            {
                // Keep showing the old journals, and mark every node's latest events as missing.
                _current = _current with { Missing = _current.Nodes.DistinctBy(n => n.Node).ToImmutableSortedDictionary(n => n.Node, _ => e.Message) };
            }
            if (hasChanged || !missing.Keys.SequenceEqual(Missing.Keys))
                Refreshed?.Invoke();
            var pause = Stopwatch.GetElapsedTime(startedAt) * PauseFactor;
            await Task.Delay(pause > MinPollInterval ? pause : MinPollInterval, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var journal in _replaced.Select(r => r.Journal).Concat(Nodes))
            await journal.DisposeAsync();
        _provider.Dispose();
    }

    private static async Task<IJournalProvider> CreateProviderAsync(UiRequest request, CancellationToken cancellationToken)
    {
        if (request.Journals is { } paths)
            return new JournalFiles(paths);
        try
        {
            using var agent = new AgentClient(request.AdminSocket);
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            // If the environment names a journal other than the agent's, show that file instead of the cluster.
            return request.LocalJournal is { } localPath && localPath != status.Journal.Path ? new JournalFiles([localPath]) : new ClusterJournals(request);
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Unreachable && File.Exists(request.LocalJournal ?? HistoryOptions.DefaultJournal))
        {
            ProgressLine.WriteMessage($"fabric: {e.Message.Split('\n')[0]}; only this node's journal is shown");
            return new JournalFiles([request.LocalJournal ?? HistoryOptions.DefaultJournal]);
        }
    }

    private async Task<bool> RefreshAsync(CancellationToken cancellationToken)
    {
        var old = _current.Nodes;
        _current = await _provider.RefreshAsync(old, cancellationToken);
        foreach (var journal in old.ExceptBy(_current.Nodes.Select(n => n.History), n => n.History))
            _replaced.Enqueue((journal, Stopwatch.GetTimestamp()));
        while (_replaced.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest.ReplacedAt) > CloseDelay)
            await _replaced.Dequeue().Journal.DisposeAsync();
        return !old.SequenceEqual(_current.Nodes);
    }
}
