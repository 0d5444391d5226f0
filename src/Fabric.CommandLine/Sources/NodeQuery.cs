using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Queries the local agent, another node's agent or all agents, and prints each result.</summary>
public static class NodeQuery
{
    /// <summary>Each request takes one of the admin socket's 64 connections, and the agent closes further ones.</summary>
    public const int MaxParallelRequests = 16;

    /// <param name="write">Writes a result as human-readable text.</param>
    /// <param name="headingPrefix">The prefix of lines that are not part of a result.</param>
    /// <param name="select">Selects the requested part of a result; null selects all of it.</param>
    /// <returns>The highest exit code of all results; <see cref="ExitCode.Unreachable"/> if an agent did not answer.</returns>
    public static async Task<int> QueryAndPrintAsync<T>(CommonOptions common, ParseResult parsed, string path, JsonTypeInfo<T> json,
        Action<T, TextOutput> write, Func<T, int>? exitCode, CancellationToken cancellationToken, string headingPrefix = "",
        Func<T, T>? select = null)
    {
        using var agent = common.Connect(parsed, allowAllNodes: true);
        if (!parsed.GetValue(common.AllNodes))
        {
            var (body, result) = await agent.GetAsync(path, json, cancellationToken);
            await PrintAsync(common, parsed, ApplySelection(body, ref result), result, write, []);
            return exitCode?.Invoke(result) ?? ExitCode.Ok;
        }
        var code = ExitCode.Ok;
        var isFirst = true;
        foreach (var request in QueryEach(agent, await GetActiveNodesAsync(agent, cancellationToken), path, json, cancellationToken))
        {
            if (await request.Answer is (var body, var result, null))
            {
                var heading = $"{headingPrefix}{request.Node}:";
                await PrintAsync(common, parsed, ApplySelection(body!, ref result!), result, write, isFirst ? [heading] : ["", heading]);
                code = Math.Max(code, exitCode?.Invoke(result!) ?? ExitCode.Ok);
            }
            else
            {
                code = ExitCode.Unreachable;
                await ReportNoResponseAsync(common, parsed, request.Node, (await request.Answer).Fault!, cancellationToken);
            }
            isFirst = false;
        }
        return code;

        byte[] ApplySelection(byte[] body, ref T result)
        {
            if (select is null)
                return body;
            result = select(result);
            return [.. JsonSerializer.SerializeToUtf8Bytes(result, json), (byte)'\n'];
        }
    }

    /// <summary>The nodes whose agents are expected to respond: all that have neither left the cluster nor shut down cleanly.</summary>
    private static async Task<NodeName[]> GetActiveNodesAsync(AgentClient agent, CancellationToken cancellationToken)
    {
        var (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersResult, cancellationToken);
        return ActiveNodes(members);
    }

    /// <inheritdoc cref="GetActiveNodesAsync"/>
    public static NodeName[] ActiveNodes(MembersResult members) =>
        [.. members.Members.Where(m => !m.IsFormer && m.State is not ("down" or "removed")).Select(m => m.Node).Append(members.Node).Distinct().Order()];

    /// <summary>Reports a node that did not respond, among the other nodes' results.</summary>
    public static async Task ReportNoResponseAsync(
        CommonOptions common, ParseResult parsed, NodeName node, string error, CancellationToken cancellationToken)
    {
        ProgressLine.End();
        if (common.IsJson(parsed))
        {
            await using var output = StdoutStream.Buffered();
            output.WriteLine(JsonSerializer.Serialize(new UnresponsiveNode(node, error), AdminJson.Default.UnresponsiveNode));
            await output.FlushAsync(cancellationToken);
        }
        ProgressLine.WriteMessage($"fabric: node {node} did not answer: {error}");
    }

    /// <summary>Queries several nodes concurrently. A node that does not respond has an error instead of a result.</summary>
    public static (NodeName Node, Task<(byte[]? Body, T? Result, string? Fault)> Answer)[] QueryEach<T>(
        AgentClient agent, IEnumerable<NodeName> nodes, string path, JsonTypeInfo<T> json, CancellationToken cancellationToken)
    {
        return StartEach(nodes, QueryNodeAsync, cancellationToken);

        async Task<(byte[]? Body, T? Result, string? Fault)> QueryNodeAsync(NodeName node)
        {
            try
            {
                var (body, result) = await agent.GetAsync(AgentClient.ProxyPath(node, path), json, cancellationToken);
                return (body, result, null);
            }
            catch (CommandException e)
            {
                return (null, default, e.Message);
            }
        }
    }

    /// <summary>Runs a request for each node, <see cref="MaxParallelRequests"/> at a time. The results are in the order of the nodes.</summary>
    public static Task<T[]> ForEachAsync<T>(IEnumerable<NodeName> nodes, Func<NodeName, Task<T>> request, CancellationToken cancellationToken) =>
        Task.WhenAll(StartEach(nodes, request, cancellationToken).Select(started => started.Answer));

    private static (NodeName Node, Task<T> Answer)[] StartEach<T>(
        IEnumerable<NodeName> nodes, Func<NodeName, Task<T>> request, CancellationToken cancellationToken)
    {
        var slots = new SemaphoreSlim(MaxParallelRequests);
        return [.. nodes.Select(node => (node, RunAsync(node)))];

        async Task<T> RunAsync(NodeName node)
        {
            await slots.WaitAsync(cancellationToken);
            try
            {
                return await request(node);
            }
            finally
            {
                slots.Release();
            }
        }
    }

    private static async Task PrintAsync<T>(CommonOptions common, ParseResult parsed, byte[] body, T result, Action<T, TextOutput> write, string[] heading)
    {
        await using var output = StdoutStream.Buffered();
        if (common.IsJson(parsed))
        {
            output.WriteDocument(body);
            return;
        }
        foreach (var line in heading)
            output.WriteLine(line);
        write(result, output);
    }
}
