using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>Rules about the text of C# files.</summary>
public sealed partial class CodeTests
{
    private const int MaxLines = 400;
    private const int MaxColumns = 160;
    private readonly Findings _findings = new();

    [Fact]
    public void Files_are_short_enough_to_read_in_one_sitting()
    {
        foreach (var file in Tree.CSharp)
        {
            var lines = file.Text.AsSpan().Count('\n');
            if (lines > MaxLines)
                _findings.Add(file, MaxLines, $"{lines} lines, {MaxLines} allowed: extract the missing concept");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Types_of_the_product_are_short_across_their_partial_files()
    {
        foreach (var parts in TypeDeclaration.InProduct.GroupBy(type => (type.Namespace, type.Name)))
        {
            var (first, lines) = (parts.First(), parts.Sum(part => part.Lines));
            if (lines > MaxLines)
                _findings.Add(first.File, first.File.LineOf(first.Index), $"{first.Name} has {lines} lines, {MaxLines} allowed: extract the missing concept");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Lines_fit_into_a_window()
    {
        foreach (var file in Tree.CSharp)
        {
            foreach (var (index, line) in file.Lines.Index())
            {
                // A message or a piece of test data stays whole, so that it can be searched for.
                if (line.Length > MaxColumns && Literal().Replace(line, "").Length > MaxColumns)
                    _findings.Add(file, index + 1, $"{line.Length} columns, {MaxColumns} allowed: break the line");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Nothing_is_left_for_later()
    {
        Find(Tree.CSharp.Concat(Tree.Ending(".sh")), Unfinished(), match => $"'{match}': finish it, or open an issue and drop the mark");
        _findings.AssertNone();
    }

    [Fact]
    public void Nobody_sleeps()
    {
        // The benchmarks are programs that pace themselves by the real clock, each on a thread of its own.
        var waiting = Tree.CSharp.Where(file => !file.Path.StartsWith("bench/", StringComparison.Ordinal)).ToList();
        Find(waiting, Sleep(), _ => "await a condition with a deadline instead of sleeping");
        foreach (var file in waiting.Under("tests/"))
        {
            foreach (Match match in Delay().Matches(file.Text))
            {
                var call = Call(file.Text, match.Index + match.Length);
                if (!GivenTime().IsMatch(call))
                    _findings.Add(file, file.LineOf(match.Index), "a delay on the real clock: await a condition, or pass the test's TimeProvider");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void No_exception_is_swallowed()
    {
        Find(Tree.CSharp, EmptyCatch(), _ => "an empty catch: catch what is expected by its type, and say in it why nothing is to be done");
        _findings.AssertNone();
    }

    [Fact]
    public void No_method_is_async_void()
    {
        Find(Tree.CSharp, AsyncVoid(), _ => "its exceptions end the process; return a Task and await it");
        _findings.AssertNone();
    }

    [Fact]
    public void Tests_name_only_tiers_that_exist()
    {
        Find(Tree.CSharp, UnknownTier(), match => $"{match}: the tiers are release, all and kernel (docs/development/testing.md)");
        _findings.AssertNone();
    }

    [Fact]
    public void Only_layouts_give_numbers_to_tables_and_register_bits()
    {
        var others = Tree.CSharp.Under("src/").Except(Tree.CSharp.Under("src/Fabric.Ovs/"))
            .Where(file => !file.Path.EndsWith("Layout.cs", StringComparison.Ordinal));
        Find(others, PipelineLiteral(), match => $"{match}: name it in the feature's layout, and reserve it (docs/development/extending.md)");
        _findings.AssertNone();
    }

    [Fact]
    public void Programs_print_only_through_the_escaping_output()
    {
        string[] exempt =
        [
            // The escaping output itself.
            "src/Fabric.CommandLine/Output/",
            // These write archives, packets and HTTP responses, or relay the escaped output of another fabric process.
            "src/Fabric.Cli/Commands/JournalCommand.cs", "src/Fabric.Cli/Commands/RelayCommand.cs", "src/Fabric.Cli/SupportBundles/SupportBundleCommand.cs",
            "src/Fabric.Cli/KubectlPlugin.cs", "src/Features/Archive/Users/HistoryGateway.cs", "src/Features/Capture/Files/CaptureOutput.cs",
        ];
        Find(Tree.CSharp.Under("src/").Where(file => !exempt.Any(path => file.Path.StartsWith(path, StringComparison.Ordinal))), RawOutput(),
            match => $"{match}: a tenant's text could control the terminal; use TextOutput or ProgressLine.WriteMessage");
        Find(Tree.CSharp.Under("src/").Where(file => !file.Text.Contains(".EscapeMessages()", StringComparison.Ordinal)), ConsoleLog(),
            match => $"{match}: a tenant's text could forge a line; call EscapeMessages too");
        _findings.AssertNone();
    }

    private void Find(IEnumerable<SourceFile> files, Regex pattern, Func<string, string> what)
    {
        foreach (var file in files)
        {
            foreach (Match match in pattern.Matches(file.Text))
                _findings.Add(file, file.LineOf(match.Index), what(match.Value));
        }
    }

    /// <summary>The arguments of a call whose opening parenthesis ends at <paramref name="start"/>.</summary>
    private static string Call(string text, int start)
    {
        var depth = 1;
        for (var at = start; at < text.Length; at++)
        {
            depth += text[at] switch { '(' => 1, ')' => -1, _ => 0 };
            if (depth == 0)
                return text[start..at];
        }
        return text[start..];
    }

    [GeneratedRegex(""""""
        """.*?"""|"([^"\\]|\\.)*"
        """""")]
    private static partial Regex Literal();

    // One letter of each stands in a class of its own, so that this file does not find itself.
    [GeneratedRegex(@"\b(T[O]DO|F[I]XME|H[A]CK|X[X]X)\b|Not[I]mplementedException")]
    private static partial Regex Unfinished();

    [GeneratedRegex(@"Thread\.[S]leep")]
    private static partial Regex Sleep();

    [GeneratedRegex(@"Task\.[D]elay\(")]
    private static partial Regex Delay();

    // ", time", ", _time", ", loop.Time" or ", timeProvider"; the system's own provider is the real clock.
    [GeneratedRegex(@",\s*(?!TimeProvider\.System)[\w.]*\b_?([tT]ime|[tT]imeProvider|[cC]lock)\b")]
    private static partial Regex GivenTime();

    [GeneratedRegex(@"\bcatch\s*(\(\s*(System\.)?Exception(\s+\w+)?\s*\)\s*)?\{\s*\}")]
    private static partial Regex EmptyCatch();

    [GeneratedRegex("""Trait\("(?!Tier", "(release|all|kernel)")[Tt]ier".*?\)""")]
    private static partial Regex UnknownTier();

    [GeneratedRegex(@"\basync\s+[v]oid\b")]
    private static partial Regex AsyncVoid();

    [GeneratedRegex(@"\bConsole\.(Out|Error|Write|WriteLine|OpenStandardOutput|OpenStandardError)\b|new StdoutStream\b")]
    private static partial Regex RawOutput();

    [GeneratedRegex(@"\bAdd(Simple|Json|Systemd)?Console\b")]
    private static partial Regex ConsoleLog();

    [GeneratedRegex(@"OxmField\.(X*Registers|CtMark|CtLabel)\[\d+|\(PipelineTable\)\d+|\.Reg\(\d+")]
    private static partial Regex PipelineLiteral();
}
