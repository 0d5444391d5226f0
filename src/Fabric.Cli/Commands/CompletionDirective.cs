using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Globalization;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary>
/// <c>[complete:POSITION] LINE</c>: prints the completions at a position of a command line. Each line has a candidate, a tab and a short description.
/// Shells show both, and kubectl expects this format from plugins.
/// </summary>
internal sealed class CompletionDirective : Directive
{
    public CompletionDirective()
        : base("complete") => Action = new Completion(this);

    private sealed class Completion(CompletionDirective directive) : SynchronousCommandLineAction
    {
        // The line to complete would otherwise be reported as an unexpected argument.
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            var line = parseResult.Tokens.LastOrDefault(t => t.Type != TokenType.Directive)?.Value ?? "";
            var position = int.TryParse(parseResult.GetResult(directive)?.Values.FirstOrDefault(), CultureInfo.InvariantCulture, out var given)
                ? Math.Clamp(given, 0, line.Length) : line.Length;
            var word = line[..position].Split(' ')[^1];
            var items = parseResult.RootCommandResult.Command.Parse(line).GetCompletions(position)
                .Where(i => i.Label.StartsWith(word, StringComparison.Ordinal) && i.Label is not ("/h" or "/?" or "-?")).ToArray();
            // If there are other candidates, offer options only after a dash has been typed.
            if (word.Length == 0 && items.Any(i => !IsOption(i.Label)))
                items = [.. items.Where(i => !IsOption(i.Label))];
            var output = new TextOutput(parseResult.InvocationConfiguration.Output);
            foreach (var item in items)
            {
                if (item.Detail is { Length: > 0 } text)
                    output.Write($"{item.Label}\t{Summary(text)}\n");
                else
                    output.WriteLine(item.Label);
            }
            return ExitCode.Ok;
        }

        private static bool IsOption(string label) => label.StartsWith('-');

        /// <summary>A description's start, to its first period or colon.</summary>
        private static string Summary(string description)
        {
            var line = description.Split('\n', 2)[0];
            return line.Split(". ", 2)[0].Split(": ", 2)[0].TrimEnd('.', ':');
        }
    }
}
