using System.CommandLine;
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
        var nameArgument = new Argument<string?>("NAME")
        {
            Description = "Show only the answers for this name or pattern, with this address, or of this pod: NAMESPACE/NAME",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new StateCommand<DomainsResult>(tree.Common, DomainNamesFeature.Path, () => DomainsResultJson.Default.DomainsResult,
            (past, _, cancellationToken) => DomainsResult.ReadAsync(past, cancellationToken),
            (answer, parsed, output) => Write(answer, parsed.GetValue(nameArgument), parsed.GetValue(tree.Common.Verbose), output))
        {
            Select = (parsed, answer) =>
                parsed.GetValue(nameArgument) is { } name ? answer with { Answers = [.. answer.Answers.Where(FilterFor(name))] } : answer,
            NamespaceView = new NamespaceView<DomainsResult>("no matching DNS answer is recorded", FilterForTeam, answer => answer.Answers.IsEmpty),
        }.Create("domains", "Lists the DNS answers that this node's pods have received, and the rules that allow their names.");
        command.Add(nameArgument);
        tree.AllowTeams(command, "--namespace", "--at", "--node", "--all-nodes");
        tree.Add(CommandGroup.State, command, "fabric domains", "fabric domains '*.example.org'", "fabric domains shop/web-0 --at 02:55");
    }

    /// <summary>Keeps only the answers that a team (a namespace-scoped user) may see.</summary>
    private static DomainsResult FilterForTeam(DomainsResult node, TeamScope team) => new(node.At, node.Node, node.Resolvers,
        [.. node.Answers.Where(entry => team.Owns(entry.Pod) && entry.Answer.At >= team.Since)], TeamScope.RedactAsOf(node.AsOf));

    private static Func<DomainEntry, bool> FilterFor(string text)
    {
        var pattern = DomainPattern.Normalize(text, out _);
        return IpAddress.TryParse(text, null, out var address) ? entry => entry.Answer.Address == address
            : entry => entry.Pod == text || entry.Answer.Names.Any(name => DomainPattern.Matches(pattern, name));
    }

    private static void Write(DomainsResult a, string? selected, bool isVerbose, TextWriter output)
    {
        var now = DateTimeOffset.UtcNow;
        var table = new Table(["POD", "NAME", "ADDRESS", "STATUS", "EXPIRES", .. isVerbose ? ["ANSWERED", "TTL", "ALIASES"] : Array.Empty<string>(),
            "RESOLVER", "RULES"]);
        foreach (var (pod, answer, rules) in a.Answers)
        {
            string[] details = isVerbose ? [Humanize.Time(answer.At, now), $"{answer.TtlSeconds} s", Humanize.List(answer.Aliases)] : [];
            table.Add([pod, answer.Name, $"{answer.Address}", EnumNames.Of(answer.Status), Humanize.Time(answer.Expires, now), .. details,
                answer.Resolver?.ToString(), string.Join("; ", rules)]);
        }

        if (!a.Answers.IsEmpty)
            table.Write(output);
        else if (selected is not null)
            output.Write($"no DNS answer on {a.Node} matches {selected}\n");
        else
            output.Write($"no DNS answers on {a.Node}. The agent reads those of pods whose rules have domain names, and all with --dns-records on\n");

        if (a.Resolvers is { IsEmpty: false } resolvers)
            output.Write($"\ntrusted resolvers: {string.Join(", ", resolvers)}\n");
    }
}
