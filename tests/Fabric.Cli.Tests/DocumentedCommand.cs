using System.Collections.Frozen;
using System.Text;
using System.Text.RegularExpressions;
using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

/// <summary>A command as a document writes it, and what somebody would type who follows it.</summary>
/// <param name="IsWhole">Nothing is left out of it, and it does not continue what another command began.</param>
internal sealed partial record DocumentedCommand(string Place, string Text, string[] Arguments, bool IsWhole)
{
    /// <summary>What people put where a document has a word in capitals.</summary>
    private static readonly FrozenDictionary<string, string> s_meant = new Dictionary<string, string>
    {
        ["ADDRESS"] = "10.244.1.3", ["CIDR"] = "10.9.0.0/16", ["DIR"] = "/nonexistent", ["DST"] = "default/db-0", ["EVENT"] = "attachment-ready",
        ["FILE"] = "/nonexistent/journal.db", ["ID"] = "3f0c2c1e5a77", ["KIND"] = "port", ["N"] = "5432", ["NAME"] = "node-b", ["NAMESPACE/NAME"] = "default/web-0",
        ["NODE"] = "node-b", ["OLD-UID"] = "3e4f", ["POD"] = "default/web-0", ["policy.yaml"] = Path.Combine(AppContext.BaseDirectory, "policy.yaml"), ["SRC"] = "default/web-0",
        ["DST:PORT"] = "default/db-0:5432",
    }.ToFrozenDictionary();

    /// <summary>All commands in a Markdown document. One that stands there as <c>a|b</c> gives two.</summary>
    public static IEnumerable<DocumentedCommand> In(string name, string markdown)
    {
        foreach (Match code in Code().Matches(markdown))
        {
            var line = markdown.AsSpan(0, code.Index).Count('\n') + 1;
            foreach (var text in code.Value.Trim('`').Split('\n'))
            {
                if (Typed().Match(text) is { Success: true } typed)
                {
                    foreach (var command in Read($"{name}:{line}", text.Trim(), typed.Groups["arguments"].Value))
                        yield return command;
                }
                // The further options of a command that was named before.
                else if (text.StartsWith("--kind ", StringComparison.Ordinal))
                    yield return new DocumentedCommand($"{name}:{line}", text, ["events", .. text.Split(' ').Select(Meant)], IsWhole: true);
                line++;
            }
        }
    }

    private static IEnumerable<DocumentedCommand> Read(string place, string text, string typed)
    {
        var words = Words(typed.Replace("[", "", StringComparison.Ordinal).Replace("]", "", StringComparison.Ordinal));
        var choice = words.FindIndex(word => word.Contains(@"\|", StringComparison.Ordinal));
        foreach (var chosen in choice < 0 ? [""] : words[choice].Split(@"\|"))
        {
            var arguments = words.Select((word, i) => i == choice ? chosen : Meant(word)).TakeWhile(word => word != "…").ToArray();
            var isWhole = !words.Contains("…") && !words.Contains("--end") && !arguments.All(word => Name().IsMatch(word));
            // Files other than the test's own do not exist here.
            isWhole &= !words.Contains("--journal") && !words.Contains("--base") && !words.Contains("policies/") && !words.Contains("egress.yaml");
            if (text.Contains("kubectl fabric", StringComparison.Ordinal))
                arguments = Kubectl.FromArgs(arguments).Others;
            yield return new DocumentedCommand(place, text, arguments, isWhole);
        }
    }

    /// <summary>As a shell divides them, up to a comment or another command.</summary>
    private static List<string> Words(string line)
    {
        var words = new List<string>();
        foreach (Match word in Word().Matches(line))
        {
            if (word.Value is ['#' or '|' or '>' or ';' or '&', ..])
                break;
            var plain = new StringBuilder();
            foreach (var letter in word.Value.Where(letter => letter != '\''))
                plain.Append(letter);
            words.Add($"{plain}");
        }
        return words;
    }

    private static string Meant(string word) => s_meant.GetValueOrDefault(word, word);
    [GeneratedRegex(@"^```.*?^```|`[^`\n]+`", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"^([\w-]*[#$] *)?(kubectl )?fabric +(?<arguments>\S.*)")]
    private static partial Regex Typed();

    [GeneratedRegex(@"('[^']*'|[^\s'])+")]
    private static partial Regex Word();

    [GeneratedRegex("^[a-z]+(-[a-z]+)*$")]
    private static partial Regex Name();
}
