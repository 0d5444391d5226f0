using System.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>The options of commands that read journals instead of asking the agent.</summary>
public sealed class HistoryOptions
{
    public const string JournalVariable = "FABRIC_JOURNAL";

    public const string DefaultJournal = "/var/lib/fabric/journal.db";

    public Option<string[]> Journals { get; } = new("--journal")
    {
        Description = $"The journal to read, or a copy of it; give one for each node that the query concerns. "
            + $"{JournalVariable} sets it too. Default: the journal of the admin socket's agent, or {DefaultJournal}",
        HelpName = "PATH",
        AllowMultipleArgumentsPerToken = false,
    };

    public Option<string?> At { get; } = new("--at")
    {
        Description = "Show the state at this moment: 02:55, -10m, 2026-05-04T03:02:01Z, or #1234 for after that event",
        HelpName = "WHEN",
    };

    /// <summary>Whether the query is answered from a journal instead of by the agent.</summary>
    public bool AreSpecified(ParseResult parsed) => parsed.GetValue(At) is not null || parsed.GetValue(Journals) is { Length: > 0 };

    /// <summary>The journals from the command line, else from the environment variable, else the local agent's default journal.</summary>
    public string[] GetPathsOrDefault(ParseResult parsed) => GetExplicitPaths(parsed) ?? [DefaultJournal];

    /// <summary>
    /// Finds the journals to read, in this order: those that the user named, those of the nodes that have the subjects, or the journal of the admin
    /// socket's agent, if that agent responds and the file exists locally.
    /// </summary>
    /// <param name="subjects">The pods, addresses or requests that the query is about.</param>
    public Task<string[]> FindAsync(ParseResult parsed, CancellationToken cancellationToken, params QuerySubject[] subjects) =>
        FindAsync(parsed, null, cancellationToken, subjects);

    /// <param name="since">Only history since this time is fetched from other nodes; null fetches everything.</param>
    /// <inheritdoc cref="FindAsync(ParseResult, CancellationToken, QuerySubject[])"/>
    public async Task<string[]> FindAsync(ParseResult parsed, DateTimeOffset? since, CancellationToken cancellationToken, params QuerySubject[] subjects)
    {
        var range = new HistoryRange(since, ParseBound(parsed.GetValue(At), At.Name, DateTimeOffset.UtcNow)?.Time);
        if (FetchedJournals.AreRequested(parsed))
        {
            if (parsed.GetValue(Journals) is { Length: > 0 })
                throw new CommandException(ExitCode.Usage, "--journal names the journals to read: leave out --node and --all-nodes");
            using var agent = new AgentClient(parsed.GetValue<string>("--admin-socket")!);
            return await FetchedJournals.FetchAsync(agent, FetchedJournals.SelectedNodes(parsed), range, cancellationToken);
        }
        var explicitPaths = GetExplicitPaths(parsed);
        if (explicitPaths is { Length: > 1 } || parsed.GetValue(Journals) is { Length: > 0 })
            return explicitPaths!;
        var agentJournal = await FindAgentJournalAsync(parsed, cancellationToken);
        // The variable may name the agent's own journal, or a different file, which is then read as given.
        if (explicitPaths is [var only] && only != agentJournal)
            return explicitPaths;
        return await FindBySubjectsAsync(subjects, agentJournal, parsed, range, cancellationToken);
    }

    private static async Task<string[]> FindBySubjectsAsync(
        QuerySubject[] subjects, string? agentJournal, ParseResult parsed, HistoryRange range, CancellationToken cancellationToken)
    {
        using var agent = new AgentClient(parsed.GetValue<string>("--admin-socket")!);
        var nodes = new HashSet<NodeName?>();
        foreach (var subject in subjects)
            nodes.Add(await subject.FindNodeAsync(agent, cancellationToken));
        if (agent.IsRemote)
        {
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            return await FetchedJournals.FetchAsync(agent, [.. nodes.DefaultIfEmpty().Select(node => node ?? status.Node)], range, cancellationToken);
        }

        var remoteNodes = nodes.OfType<NodeName>().ToArray();
        var local = agentJournal ?? DefaultJournal;
        // For a past moment, the history server's archive may have events that this node's own journal no longer has.
        return remoteNodes.Length == 0 && (agentJournal is null || range.Until is null) ? [local]
            : await FetchedJournals.FetchAsync(agent, remoteNodes, range, cancellationToken, remoteNodes.Length == 0 || nodes.Contains(null) ? local : null);
    }

    /// <summary>Opens a single journal, for queries about one node.</summary>
    /// <exception cref="CommandException">Several journals were named.</exception>
    public async Task<NodeHistory> OpenOneAsync(ParseResult parsed, CancellationToken cancellationToken, params QuerySubject[] subjects) =>
        await NodeHistory.OpenAsync(await FindOneAsync(parsed, cancellationToken, subjects), cancellationToken);

    /// <exception cref="CommandException">Several journals were named.</exception>
    public async Task<string> FindOneAsync(ParseResult parsed, CancellationToken cancellationToken, params QuerySubject[] subjects) =>
        await FindAsync(parsed, cancellationToken, subjects) is [var path]
            ? path
            : throw new CommandException(ExitCode.Usage, "this command reads one node's journal: name one --journal or --node");

    /// <inheritdoc cref="AgentClient.IsRemote"/>
    public static bool IsAgentRemote(ParseResult parsed)
    {
        using var agent = new AgentClient(parsed.GetValue<string>("--admin-socket")!);
        return agent.IsRemote;
    }

    /// <summary>Throws unless the command runs on the journal's node. Some commands need the original file, not a downloaded copy.</summary>
    /// <exception cref="CommandException">--node or --all-nodes is given.</exception>
    public static void RequireLocalNode(ParseResult parsed)
    {
        if (FetchedJournals.AreRequested(parsed))
            throw new CommandException(ExitCode.Usage, "this command only works locally: run it on the node, without --node and --all-nodes");
        if (IsAgentRemote(parsed))
            throw new CommandException(ExitCode.Usage, "this command must run on the node, which needs the right to exec into an agent's pod");
    }

    /// <summary>The journals from the command line, else from the environment variable; null if there are none.</summary>
    public string[]? GetExplicitPaths(ParseResult parsed) =>
        parsed.GetValue(Journals) is { Length: > 0 } given ? given
        : Environment.GetEnvironmentVariable(JournalVariable) is { Length: > 0 } variable ? variable.Split(':')
        : null;

    /// <summary>The journal of the admin socket's agent; null if that agent is unreachable or remote, or the file is missing.</summary>
    public static async Task<string?> FindAgentJournalAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        try
        {
            using var agent = new AgentClient(parsed.GetValue<string>("--admin-socket")!);
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            return !agent.IsRemote && File.Exists(status.Journal.Path) ? status.Journal.Path : null;
        }
        catch (CommandException)
        {
            // Journals can also be read without an agent.
            return null;
        }
    }

    /// <summary>Parses an option's value as a time or as an event's number; null if the option is not given.</summary>
    /// <exception cref="CommandException">The text is not a valid time.</exception>
    public static EventBound? ParseBound(string? text, string option, DateTimeOffset now) =>
        text is null ? null
        : EventBound.TryParse(text, now, out var bound, TimeZoneInfo.Local) ? bound
        : throw new CommandException(ExitCode.Usage, EventBound.IsAmbiguousDate(text)
            ? $"{option} '{text}' could be two different dates: write the year first, as in 2026-05-04"
            : $"{option} '{text}' is not a time: write 02:55, -10m (s, m, h, d), \"2026-05-04 03:02\", yesterday, 2026-05-04T03:02:01Z, or an event's number such as #1234");

    /// <exception cref="CommandException">The option's value is not a time.</exception>
    public static DateTimeOffset? ParseTime(ParseResult parsed, Option<string?> option) =>
        ParseBound(parsed.GetValue(option), option.Name, DateTimeOffset.UtcNow) is not { } bound ? null
        : bound.Time ?? throw new CommandException(ExitCode.Usage, $"{option.Name} {bound} is the number of an event in one journal: give a time");
}
