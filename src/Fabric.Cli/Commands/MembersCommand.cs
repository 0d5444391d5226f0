using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric members [--watch] [--all]</c></summary>
internal sealed class MembersCommand
{
    private readonly CommonOptions _common;
    private readonly StateCommand<MembersResult> _query;
    private readonly Option<bool> _watch = new("--watch", "-w") { Description = "Show the table again whenever it changes, until Ctrl-C" };
    private readonly Option<bool> _all = new("--all", "-a")
    {
        Description = "Show removed nodes too",
    };

    private MembersCommand(CommonOptions common)
    {
        _common = common;
        _query = new StateCommand<MembersResult>(common, AdminPaths.Members, () => AdminJson.Default.MembersResult,
            (past, _, cancellationToken) => past.GetMembersAsync(cancellationToken), Write);
    }

    public static Command Create(CommonOptions common)
    {
        var members = new MembersCommand(common);
        var command = members._query.Create("members", "Lists the cluster's nodes and their states.", members._watch, members._all);
        command.SetAction((parsed, cancellationToken) => parsed.GetValue(members._watch)
            ? members.WatchAsync(parsed, cancellationToken)
            : members._query.RunAsync(parsed, cancellationToken));
        return command;
    }

    private async Task<int> WatchAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (_query.IsHistorical(parsed))
            throw new CommandException(ExitCode.Usage, "--watch shows changes as they happen: leave out --at and --journal");
        using var agent = _common.Connect(parsed);
        await using var output = StdoutStream.Buffered();
        var lastKey = "";
        await foreach (var line in agent.GetLinesAsync($"{AdminPaths.Members}?watch=true", cancellationToken))
        {
            var result = AgentClient.Deserialize(line, AdminJson.Default.MembersResult);
            // Compare only what describes the members: the times of contact change all the time.
            var key = string.Join('\n', result.Members.Select(m =>
                $"{m.Node} {m.NodeUid} {m.Incarnation} {m.State} {m.Since} {m.IsSingleton} {m.IsDrained} {string.Join(',', m.PodCidrs)} "
                + $"{m.Agent?.Status} {string.Join(',', m.Agent?.UnreachableFrom ?? [])}"))
                + result.Cluster?.Reachable;
            if (key == lastKey)
                continue;
            if (_common.IsJson(parsed))
            {
                output.Write($"{line}\n");
            }
            else
            {
                if (lastKey.Length > 0)
                    output.Write($"\n{Humanize.Time(result.At, result.At)}\n");
                Write(result, parsed, output);
            }
            lastKey = key;
            await output.FlushAsync(cancellationToken);
        }
        return ExitCode.Ok;
    }

    private void Write(MembersResult result, ParseResult parsed, TextOutput output) =>
        Tables.WriteMembers(result, parsed.GetValue(_common.Verbose), parsed.GetValue(_all), output);
}
