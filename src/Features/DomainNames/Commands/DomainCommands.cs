using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary><c>fabric domains [NAME]</c>, and domain names in <c>fabric check</c>.</summary>
internal sealed class DomainCommands : ICommandSource, IConditionCheck
{
    public string ConditionType => DomainNamesFeature.Condition;

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass("domain names", message) : CheckResult.Warn("domain names", message, $"kubectl fabric --node {node} domains");

    public void AddTo(CommandTree tree)
    {
        var nameArgument = new NameArgument("NAME", "Show only the answers for", NameKinds.Pods | NameKinds.Address, "a DNS name or pattern");
        var command = new StateCommand<DomainsResult>(tree.Common, DomainNamesFeature.Path, () => DomainsResultJson.Default.DomainsResult,
            (past, _, cancellationToken) => DomainsResult.ReadAsync(past, cancellationToken),
            (result, parsed, output) => Write(result, parsed.GetValue(nameArgument), parsed.GetValue(tree.Common.Verbose), output))
        {
            Filter = new StateFilter<DomainsResult>(nameArgument, FilterByName, FilterForTeam, result => result.Answers.IsEmpty)
            {
                EmptyOnAllNodes = "no matching DNS answer is recorded",
            },
        }.Create("domains", "Lists the DNS answers that this node's pods have received, and the rules that allow their names. -n and -A show all nodes.");
        tree.AllowTeams(command, "--at", "--node", "--all-nodes");
        tree.Add(CommandGroup.State, command, "fabric domains", "fabric domains '*.example.org'", "fabric domains shop/web-0 --at 02:55",
            "fabric domains deploy/web -n shop");
    }

    /// <summary>Keeps only the answers that a team (a namespace-scoped user) may see.</summary>
    internal static DomainsResult FilterForTeam(DomainsResult result, TeamScope team) => new(result.At, result.Node, result.Resolvers,
        [.. result.Answers.Where(entry => team.Owns(entry.Pod) && entry.Answer.At >= team.Since && !(entry.PodCreated < team.Since))],
        TeamScope.RedactAsOf(result.AsOf));

    private static DomainsResult FilterByName(DomainsResult result, NameSelection selection)
    {
        var pattern = DomainPattern.Normalize(selection.Text, out _);
        return result with { Answers = [.. result.Answers.Where(Matches)] };

        bool Matches(DomainEntry entry) => selection.Name?.Address is { } address
            ? entry.Answer.Address == address
            : selection.MatchesPod(entry.Pod) || entry.Answer.Names.Any(name => DomainPattern.Matches(pattern, name));
    }

    private static void Write(DomainsResult result, string? selected, bool isVerbose, TextOutput output)
    {
        var now = DateTimeOffset.UtcNow;
        var table = new Table(["POD", "NAME", "ADDRESS", "STATUS", "EXPIRES", .. isVerbose ? ["ANSWERED", "TTL", "ALIASES"] : Array.Empty<string>(),
            "RESOLVER", "RULES"]);
        foreach (var (pod, answer, rules) in result.Answers)
        {
            string[] details = isVerbose ? [Humanize.Time(answer.At, now), $"{answer.TtlSeconds} s", Humanize.List(answer.Aliases)] : [];
            table.Add([pod, answer.Name, $"{answer.Address}", EnumNames.Of(answer.Status), Humanize.Time(answer.Expires, now), .. details,
                answer.Resolver?.ToString(), string.Join("; ", rules)]);
        }

        if (!result.Answers.IsEmpty)
            table.Write(output);
        else if (selected is not null)
            output.Write($"no DNS answer on {result.Node} matches {selected}\n");
        else
            output.WriteLine($"no DNS answers on {result.Node}. The agent records them for pods whose policy rules have domain names, "
                + "or for all pods with --dns-records on");

        if (result.Resolvers is { IsEmpty: false } resolvers)
            output.Write($"\ntrusted resolvers: {string.Join(", ", resolvers)}\n");
    }
}
