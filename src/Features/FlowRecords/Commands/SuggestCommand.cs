using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary><c>fabric policy suggest -n NAMESPACE</c>. For a team (a namespace-scoped user), it uses only the records that the team may see.</summary>
internal sealed class SuggestCommand(CommonOptions common)
{
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Manifests);

    private readonly Option<string?> _since = new("--since")
    {
        Description = "Allow the traffic since this time: 1d, 02:30, 2026-05-04T03:02:01Z", HelpName = "WHEN", DefaultValueFactory = _ => "7d",
    };

    private readonly Option<bool> _audit = new("--audit") { Description = "Put the policies into audit mode, so that they drop nothing yet" };

    public static string[] Examples { get; } =
        ["fabric policy suggest -n shop >policies.yaml", "fabric policy suggest -n shop | fabric what-if -n shop -f -", "fabric policy suggest -n shop --audit | kubectl apply -f -"];

    public Command Create()
    {
        var command = new Command("suggest", "Writes policies that allow a namespace's recorded traffic and nothing else. It changes nothing.")
        {
            _since, _audit,
        };
        _namespaces.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var ns = _namespaces.Read(parsed).Name;
        var query = new TrafficQuery(HistoryOptions.ParseTime(parsed, _since)!.Value, null, new TrafficFilter { Namespace = ns })
            { Limit = TrafficQuery.MaxLimit };
        using var agent = new AgentClient(parsed.GetValue(common.AdminSocket)!);
        var traffic = await ClusterTraffic.QueryForTeamAsync(common.Team, agent, null, query, cancellationToken);
        var (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersResult, cancellationToken);
        var nodes = await QueryNodesAsync(agent, members, cancellationToken);
        var gateways = members.Members.Where(m => !m.IsFormer).SelectMany(m => m.PodCidrs).Where(cidr => cidr.Size > 2).Select(cidr => cidr.At(1));
        var translation = new ServiceTranslation([.. gateways]) { ServiceCidrs = [.. nodes.SelectMany(node => node.ServiceCidrs ?? []).Distinct()] };
        var pods = nodes.SelectMany(node => node.Pods).Where(pod => common.Team is not { } team || pod.Namespace == ns && pod.First >= team.Since);
        var suggestion = PolicySuggestion.Of(traffic.Records, ns, parsed.GetValue(_audit), pods, translation, isForTeam: common.Team is not null);
        await ObserveCommand.WarnAsync(traffic);
        foreach (var note in suggestion.Notes)
            ProgressLine.WriteMessage($"fabric: {note}");
        if (suggestion.Policies.IsEmpty)
        {
            throw new CommandException(ExitCode.Failure, traffic.Records.Any(record => record.Flow.Verdict == TrafficVerdict.Denied)
                ? $"policies deny the traffic of namespace {ns}: run its workloads in audit mode, and then this command again"
                : $"no labelled pod of namespace {ns} has recorded traffic: check -n and --since");
        }
        await using var output = StdoutStream.Buffered();
        output.WriteDocument(ManifestText.Format(suggestion.Policies, common.IsJson(parsed)));
        return traffic.Unresponsive.IsEmpty ? ExitCode.Ok : ExitCode.Unreachable;
    }

    /// <summary>Fetches each node's pods of the last day, with their labels, and its Service CIDRs. An agent that does not watch policies lacks them.</summary>
    private static async Task<List<ConnectionsResult>> QueryNodesAsync(AgentClient agent, MembersResult members, CancellationToken cancellationToken)
    {
        var (path, json, results) = ($"{PolicyPaths.Connections}?most=0", PolicyResultJson.Default.ConnectionsResult, new List<ConnectionsResult>());
        var others = NodeQuery.QueryEach(agent, NodeQuery.ActiveNodes(members).Where(node => node != members.Node), path, json, cancellationToken);
        try
        {
            results.Add((await agent.GetAsync(path, json, cancellationToken)).Answer);
        }
        catch (CommandException e)
        {
            ProgressLine.WriteMessage($"fabric: the selectors are compared only with pods that had traffic: {e.Message}");
        }
        foreach (var other in others)
        {
            if (await other.Answer is (_, { } result, _))
                results.Add(result);
        }
        return results;
    }
}
