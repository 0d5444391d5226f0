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

/// <summary>The journals that the page shows, one for each node, and how they go on.</summary>
/// <remarks>
/// Any thread. Views ask with <see cref="OpenAsync(CancellationToken)"/>, as the commands do. What must be quick for a whole cluster reads
/// <see cref="Nodes"/>, which are open already.
/// </remarks>
internal sealed class JournalSource : IAsyncDisposable
{
    /// <summary>Journals that were replaced stay open for questions that have begun.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Often = TimeSpan.FromSeconds(2);

    /// <summary>Renewing takes no more than this part of the time, of this machine and of the agents.</summary>
    private const int Pause = 20;

    private readonly IJournalOrigin _origin;
    private readonly Queue<(NodeJournal Journal, long Since)> _replaced = [];
    private JournalsNow _now = new([], ImmutableSortedDictionary<NodeName, string>.Empty);

    private JournalSource(IJournalOrigin origin) => _origin = origin;

    /// <summary>Where they come from, in a few words.</summary>
    public string Origin => _origin.Name;

    /// <summary>Whether the newest moment is the present one.</summary>
    public bool IsLive => _origin is ClusterJournals;

    /// <summary>Where the agent is asked that the journals come through; null: there is none.</summary>
    public string? AdminSocket => (_origin as ClusterJournals)?.AdminSocket;

    /// <summary>The nodes' journals, ordered by node. Use them at once; they are closed some time after newer ones have come.</summary>
    public ImmutableArray<NodeJournal> Nodes => _now.Nodes;

    /// <summary>The nodes whose journals can't be had, or not anew, each with the reason.</summary>
    public ImmutableSortedDictionary<NodeName, string> Missing => _now.Missing;

    /// <summary>There is something new in <see cref="Nodes"/>. Raised on any thread.</summary>
    public event Action? Renewed;

    /// <exception cref="CommandException">There is nothing to show.</exception>
    /// <exception cref="HistoryException">A journal that was named is not there, or is none.</exception>
    public static async Task<JournalSource> OpenAsync(UiRequest request, CancellationToken cancellationToken)
    {
        var source = new JournalSource(await OriginAsync(request, cancellationToken));
        try
        {
            await source.RenewAsync(cancellationToken);
            return source.Nodes.IsEmpty
                ? throw new CommandException(ExitCode.Unreachable, string.Join("\n", source.Missing.Select(m => $"no journal of node {m.Key}: {m.Value}")))
                : source;
        }
        catch
        {
            await source.DisposeAsync();
            throw;
        }
    }

    /// <summary>All journals, opened anew as the commands do. Dispose of them when the question is answered.</summary>
    public Task<JournalSet> OpenAsync(CancellationToken cancellationToken) =>
        JournalSet.OpenAsync(Nodes.Select(n => n.History.Path), cancellationToken);

    /// <summary>Keeps up with the cluster until cancelled.</summary>
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var began = Stopwatch.GetTimestamp();
            try
            {
                if (await RenewAsync(cancellationToken))
                    Renewed?.Invoke();
            }
            catch (Exception e) when (e is CommandException or HistoryException or Actors.JournalException or IOException)
            {
                // What is there is still shown, and says until when it is.
                _now = _now with { Missing = _now.Nodes.ToImmutableSortedDictionary(n => n.Node, _ => e.Message) };
            }
            var pause = Stopwatch.GetElapsedTime(began) * Pause;
            await Task.Delay(pause > Often ? pause : Often, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var journal in _replaced.Select(r => r.Journal).Concat(Nodes))
            await journal.DisposeAsync();
        _origin.Dispose();
    }

    private static async Task<IJournalOrigin> OriginAsync(UiRequest request, CancellationToken cancellationToken)
    {
        if (request.Journals is { } given)
            return new JournalFiles(given);
        try
        {
            using var agent = new AgentClient(request.AdminSocket);
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusAnswer, cancellationToken);
            // The environment may name the agent's own journal, or another one that only the user knows.
            return request.LocalJournal is { } named && named != status.Journal.Path ? new JournalFiles([named]) : new ClusterJournals(request);
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Unreachable && File.Exists(request.LocalJournal ?? HistoryOptions.DefaultJournal))
        {
            ProgressLine.Interrupt($"fabric: {e.Message.Split('\n')[0]}; only this node's journal is shown");
            return new JournalFiles([request.LocalJournal ?? HistoryOptions.DefaultJournal]);
        }
    }

    private async Task<bool> RenewAsync(CancellationToken cancellationToken)
    {
        var old = _now.Nodes;
        _now = await _origin.RenewAsync(old, cancellationToken);
        foreach (var journal in old.Except(_now.Nodes))
            _replaced.Enqueue((journal, Stopwatch.GetTimestamp()));
        while (_replaced.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest.Since) > Grace)
            await _replaced.Dequeue().Journal.DisposeAsync();
        return !old.SequenceEqual(_now.Nodes);
    }
}
