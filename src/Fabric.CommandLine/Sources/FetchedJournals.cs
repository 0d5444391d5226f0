using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Copies of other nodes' journals, downloaded from their agents. They are deleted when the command exits.</summary>
public static class FetchedJournals
{
    private static DirectoryInfo? s_folder;

    /// <summary>Whether this query uses other nodes' journals.</summary>
    public static bool Exist => s_folder is not null;

    /// <summary>The nodes selected by --node or --all-nodes; null if the query is about the local journal.</summary>
    public static async Task<NodeName[]?> NodesAsync(ParseResult parsed, AgentClient agent, CancellationToken cancellationToken)
    {
        if (parsed.GetValue<bool>("--all-nodes"))
            return await NodeQuery.NodesAsync(agent, cancellationToken);
        return NodeIn(parsed) is { } node ? [CommonOptions.ParseNode(node)] : null;
    }

    public static bool AreIn(ParseResult parsed) => parsed.GetValue<bool>("--all-nodes") || NodeIn(parsed) is not null;

    /// <param name="since">Earlier history is not needed; null fetches everything.</param>
    /// <returns>One file for each node that responded. The other nodes are reported on standard error.</returns>
    /// <exception cref="CommandException">No node responded.</exception>
    public static async Task<string[]> FetchAsync(AgentClient agent, NodeName[] nodes, DateTimeOffset? since, CancellationToken cancellationToken)
    {
        s_folder ??= Directory.CreateTempSubdirectory("fabric-journals-");
        var folder = s_folder.FullName;
        var files = await NodeQuery.ForEachAsync(nodes, FetchOneAsync, cancellationToken);
        return files.OfType<string>().ToArray() is { Length: > 0 } there
            ? there
            : throw new CommandException(ExitCode.Unreachable, $"no agent sent its journal: {string.Join(", ", nodes)}");

        async Task<string?> FetchOneAsync(NodeName node)
        {
            try
            {
                return await FetchAsync(agent, node, AgentClient.On(node, AdminPaths.Journal), since, folder, cancellationToken);
            }
            catch (Exception e) when (e is CommandException or HistoryException)
            {
                ProgressLine.Interrupt($"fabric: the journal of node {node} is missing in this answer: {e.Message}");
                return null;
            }
        }
    }

    /// <summary>Fetches one node's journal into a subfolder of <paramref name="folder"/> named after the node.</summary>
    /// <param name="path">The request path on the agent's admin socket.</param>
    /// <returns>The path of the downloaded journal.</returns>
    /// <inheritdoc cref="FetchAsync(AgentClient, NodeName[], DateTimeOffset?, CancellationToken)"/>
    public static async Task<string> FetchAsync(
        AgentClient agent, NodeName node, string path, DateTimeOffset? since, string folder, CancellationToken cancellationToken)
    {
        var part = since is { } time ? $"?since={Uri.EscapeDataString($"{time.ToUniversalTime():O}")}" : "";
        var bundle = Path.Combine(folder, $"{node}{JournalBundle.Extension}");
        try
        {
            try
            {
                await agent.DownloadAsync(path + part, bundle, cancellationToken);
            }
            catch (CommandException e) when (e.ExitCode == ExitCode.Usage && part.Length > 0)
            {
                // An agent of an earlier release can only send the whole journal.
                await agent.DownloadAsync(path, bundle, cancellationToken);
            }
            return await JournalBundle.UnpackAsync(bundle, Path.Combine(folder, node.Value), cancellationToken);
        }
        finally
        {
            File.Delete(bundle);
        }
    }

    public static void Delete()
    {
        var folder = s_folder;
        s_folder = null;
        folder?.Delete(recursive: true);
    }

    // diff and events have their own --node, which selects the output.
    private static string? NodeIn(ParseResult parsed) =>
        parsed.GetResult("--node") is System.CommandLine.Parsing.OptionResult { Option.Recursive: true } ? parsed.GetValue<string>("--node") : null;
}
