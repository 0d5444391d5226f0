using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Copies of other nodes' journals, which their agents have sent. They are gone when the command ends.</summary>
public static class FetchedJournals
{
    private static DirectoryInfo? s_folder;

    /// <summary>Whether other nodes' journals answer this question.</summary>
    public static bool Exist => s_folder is not null;

    /// <summary>The nodes that --node or --all-nodes names; null if the question is about this machine's journal.</summary>
    public static async Task<NodeName[]?> NodesAsync(ParseResult parsed, AgentClient agent, CancellationToken cancellationToken)
    {
        if (parsed.GetValue<bool>("--all-nodes"))
            return await NodeQuery.NodesAsync(agent, cancellationToken);
        return NodeIn(parsed) is { } node ? [CommonOptions.ParseNode(node)] : null;
    }

    public static bool AreIn(ParseResult parsed) => parsed.GetValue<bool>("--all-nodes") || NodeIn(parsed) is not null;

    /// <param name="since">What was before is not needed; null: everything is.</param>
    /// <returns>The files, one for each node that has answered. The others are named on standard error.</returns>
    /// <exception cref="CommandException">No node has answered.</exception>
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

    /// <summary>Fetches one node's journal into a folder of its name in <paramref name="folder"/>.</summary>
    /// <param name="path">Where the agent has it.</param>
    /// <returns>The journal's path there.</returns>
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
                // An agent of an earlier release sends all or nothing.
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

    // diff and events have a --node of their own, which says what to show.
    private static string? NodeIn(ParseResult parsed) =>
        parsed.GetResult("--node") is System.CommandLine.Parsing.OptionResult { Option.Recursive: true } ? parsed.GetValue<string>("--node") : null;
}
