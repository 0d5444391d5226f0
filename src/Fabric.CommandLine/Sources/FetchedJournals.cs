using System.Collections.Concurrent;
using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Copies of other nodes' journals, from their agents or the archive. They are deleted when the command exits.</summary>
public static class FetchedJournals
{
    private static readonly List<ClusterHistory> s_histories = [];
    private static readonly ConcurrentDictionary<(NodeName Node, DateTimeOffset? Since), string> s_fetched = [];
    private static Lazy<DirectoryInfo> s_folder = NewFolder();

    /// <summary>Whether this query uses other nodes' journals.</summary>
    public static bool AreInUse { get; private set; }

    /// <summary>The node selected by --node; null for --all-nodes.</summary>
    public static NodeName[]? SelectedNodes(ParseResult parsed) =>
        !parsed.GetValue<bool>("--all-nodes") && NodeOptionValue(parsed) is { } node ? [CommonOptions.ParseNode(node)] : null;

    public static bool AreRequested(ParseResult parsed) => parsed.GetValue<bool>("--all-nodes") || NodeOptionValue(parsed) is not null;

    /// <param name="nodes">Null for all.</param>
    /// <param name="local">The path of the local agent's journal, to include it without a download. Null includes only <paramref name="nodes"/>.</param>
    /// <returns>One file for each node that responded or is archived. What is missing is reported on standard error.</returns>
    /// <exception cref="CommandException">There is no such node.</exception>
    public static async Task<string[]> FetchAsync(
        AgentClient agent, NodeName[]? nodes, HistoryRange range, CancellationToken cancellationToken, string? local = null)
    {
        var history = await ClusterHistory.OpenAsync(agent, range, cancellationToken);
        s_histories.Add(history);
        nodes ??= await history.ListNodesAsync();
        var files = await NodeQuery.ForEachAsync(local is null ? nodes : nodes.Prepend(history.Members.Node), FetchOneAsync, cancellationToken);
        ReportGaps(history.Gaps);
        return files.OfType<string>().ToArray() is { Length: > 0 } journals
            ? journals
            : throw new CommandException(ExitCode.Unreachable, $"no agent sent its journal: {string.Join(", ", nodes)}");

        async Task<string?> FetchOneAsync(NodeName node)
        {
            if (await history.RestoreAsync(node) is not { } restored)
                return node == history.Members.Node && local is not null ? local : await TryFetchAsync(agent, node, range.Since, cancellationToken);
            AreInUse = true;
            ReportGaps(restored.JournalGaps, node);
            return restored.Journal;
        }
    }

    /// <summary>Fetches a journal from its agent.</summary>
    /// <returns>Null if that fails, which is reported on standard error.</returns>
    public static async Task<string?> TryFetchAsync(AgentClient agent, NodeName node, DateTimeOffset? since, CancellationToken cancellationToken)
    {
        try
        {
            AreInUse = true;
            // A command needs a journal again if it tries another reading of a name.
            if (s_fetched.TryGetValue((node, since), out var fetched))
                return fetched;
            return s_fetched[(node, since)] =
                await FetchAsync(agent, node, AgentClient.ProxyPath(node, AdminPaths.Journal), since, s_folder.Value.FullName, cancellationToken);
        }
        catch (Exception e) when (e is CommandException or HistoryException)
        {
            ProgressLine.WriteMessage($"fabric: the journal of node {node} is missing in this answer: {e.Message}");
            return null;
        }
    }

    public static void ReportGaps(IEnumerable<MissingHistory> gaps, NodeName? node = null)
    {
        foreach (var gap in gaps)
            ProgressLine.WriteMessage(node is null ? $"fabric: {gap}" : $"fabric: node {node}: {gap}");
    }

    /// <summary>Fetches one node's journal into a subfolder of <paramref name="folder"/> named after the node.</summary>
    /// <param name="path">The request path on the agent's admin socket.</param>
    /// <returns>The path of the downloaded journal.</returns>
    public static async Task<string> FetchAsync(
        AgentClient agent, NodeName node, string path, DateTimeOffset? since, string folder, CancellationToken cancellationToken)
    {
        var queryString = since is { } time ? $"?since={Uri.EscapeDataString($"{time.ToUniversalTime():O}")}" : "";
        var bundle = Path.Combine(folder, $"{node}{JournalBundle.Extension}");
        try
        {
            await agent.DownloadAsync(path + queryString, bundle, cancellationToken);
            return await JournalBundle.UnpackAsync(bundle, Path.Combine(folder, node.Value), cancellationToken);
        }
        finally
        {
            File.Delete(bundle);
        }
    }

    public static void Delete()
    {
        if (s_folder.IsValueCreated)
            s_folder.Value.Delete(recursive: true);
        s_histories.ForEach(history => history.Dispose());
        s_histories.Clear();
        s_fetched.Clear();
        (s_folder, AreInUse) = (NewFolder(), false);
    }

    private static Lazy<DirectoryInfo> NewFolder() => new(() => Directory.CreateTempSubdirectory("fabric-journals-"));

    // Read only the global --node option: the diff and events commands have their own, which filters the output.
    private static string? NodeOptionValue(ParseResult parsed) =>
        parsed.GetResult("--node") is System.CommandLine.Parsing.OptionResult { Option.Recursive: true } ? parsed.GetValue<string>("--node") : null;
}
