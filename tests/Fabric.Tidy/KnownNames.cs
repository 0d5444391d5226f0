using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>What a document may name: files, names from the code, events, targets of make, and options of Fabric's programs.</summary>
public sealed partial class KnownNames
{
    private readonly HashSet<string> _paths = new(StringComparer.Ordinal);
    private readonly HashSet<string> _words = new(StringComparer.Ordinal);
    private readonly HashSet<string> _events = new(StringComparer.Ordinal);
    private readonly HashSet<string> _targets = new(StringComparer.Ordinal);
    private readonly HashSet<string> _agentOptions = new(["--config", "--help", "--version"], StringComparer.Ordinal);
    private readonly HashSet<string> _options = new(StringComparer.Ordinal);

    /// <param name="files">Each file's path from the root, and its text; the text is empty if nothing in it can be named.</param>
    public KnownNames(IEnumerable<(string Path, string Text)> files)
    {
        foreach (var (path, text) in files)
        {
            for (var end = path.Length; end > 0; end = path.LastIndexOf('/', end - 1))
                _paths.Add(path[..end]);
            if (path == "Makefile")
                _targets.UnionWith(Found(Target(), text));
            if (DeclaresOptions(path, text))
                _agentOptions.UnionWith(Found(OptionSpec(), text).Select(name => "--" + name));
            if (path.EndsWith(".md", StringComparison.Ordinal))
                continue;
            _words.UnionWith(Found(Word(), text));
            if (path.StartsWith("src/", StringComparison.Ordinal))
                _events.UnionWith(Found(QuotedEvent(), text));
            _options.UnionWith(Found(DeclaredOption(), text));
        }
    }

    /// <summary>Everything that a document names and that does not exist, with its place in the text.</summary>
    public IEnumerable<(int Index, string Complaint)> Unknown(string document)
    {
        foreach (Match match in FilePath().Matches(document))
        {
            if (!Alternatives(match.Value.TrimEnd('/', '.')).All(IsPath))
                yield return (match.Index, $"{match.Value} does not exist: name the file as it is, or what is in it");
        }
        foreach (Match code in Code().Matches(document))
        {
            foreach (var complaint in UnknownIn(code.Value.Trim('`')))
                yield return (code.Index, complaint);
        }
    }

    /// <summary>Whether a file lists options of the agent.</summary>
    public static bool DeclaresOptions(string path, string text) => path.EndsWith("/NodeOptionSpecs.cs", StringComparison.Ordinal)
        || path.StartsWith("src/Features/", StringComparison.Ordinal) && text.Contains("OptionSpec[] Specs", StringComparison.Ordinal);

    private IEnumerable<string> UnknownIn(string code)
    {
        foreach (var target in Found(MakeCall(), code).Where(target => !_targets.Contains(target)))
            yield return $"make {target} is no target of the Makefile";
        foreach (var option in AgentCall().Matches(code).SelectMany(call => Found(Option(), call.Value)).Where(o => !_agentOptions.Contains(o)))
            yield return $"{option} is no option of fabric-node";
        foreach (var filter in Found(TestFilter(), code).Where(filter => !_words.Any(word => word.Contains(filter, StringComparison.Ordinal))))
            yield return $"no test is named {filter}";
        if (code.StartsWith("--", StringComparison.Ordinal) && Option().Match(code) is { Success: true, Value: var alone }
            && !_agentOptions.Contains(alone) && !_options.Contains(alone))
        {
            yield return $"{alone} is no option of Fabric's: write another program's option behind the program's name";
        }
        if (Event().IsMatch(code) && !_events.Contains(code))
            yield return $"{code} is no event";
        if (Name().IsMatch(code) && code.Split('.').FirstOrDefault(part => !_words.Contains(part)) is { } missing)
            yield return $"{missing} stands nowhere in the code: correct it, or write another project's name as plain text";
    }

    /// <summary>Whether a file or folder has this path, or a path that ends in it; <c>*</c> stands for any part of a name.</summary>
    private bool IsPath(string path) => path.Contains('*', StringComparison.Ordinal)
        ? _paths.Any(new Regex("(^|/)" + Regex.Escape(path).Replace(@"\*", "[^/]*", StringComparison.Ordinal) + "$").IsMatch)
        : _paths.Contains(path) || _paths.Any(known => known.EndsWith("/" + path, StringComparison.Ordinal));

    /// <summary><c>a/{b,c}/d</c> as <c>a/b/d</c> and <c>a/c/d</c>.</summary>
    private static IEnumerable<string> Alternatives(string path) => Braces().Match(path) is { Success: true } braces
        ? braces.Groups["name"].Value.Split(',').Select(one => path[..braces.Index] + one + path[(braces.Index + braces.Length)..])
        : [path];

    private static IEnumerable<string> Found(Regex pattern, string text) => pattern.Matches(text).Select(match => match.Groups["name"].Value);

    [GeneratedRegex(@"(?<![\w./~-])((src|tests|bench|docs|k8s|scripts)/[\w.*{},/-]*[\w*}/]|([\w.*-]+/)*[\w.*-]+\.(cs|csproj|props|sln)\b)")]
    private static partial Regex FilePath();

    [GeneratedRegex(@"\{(?<name>[^{}]*)\}")]
    private static partial Regex Braces();

    [GeneratedRegex(@"^```.*?^```|`[^`\n]+`", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex("""(?<=^|[$#;&] |=\S+ )make( +[A-Z0-9_]+=("[^"]*"|'[^']*'|\S+))* +(?<name>[a-z][a-z-]*)""", RegexOptions.Multiline)]
    private static partial Regex MakeCall();

    [GeneratedRegex(@"(?<=^|[$#;&/] ?)fabric-node( +[^\s#]+)+", RegexOptions.Multiline)]
    private static partial Regex AgentCall();

    [GeneratedRegex(@"(?<![\w-])(?<name>--[a-z][a-z0-9-]*)")]
    private static partial Regex Option();

    [GeneratedRegex(@"FullyQualifiedName~(?<name>\w+)")]
    private static partial Regex TestFilter();

    [GeneratedRegex(@"^[a-z]+(-[a-z0-9]+)*/\d+$")]
    private static partial Regex Event();

    /// <summary>A type, a member or a test: words in CamelCase or with underscores, and not in capitals only.</summary>
    [GeneratedRegex(@"^[A-Z]+[a-z0-9]+(\.?[A-Z_]\w*)+$")]
    private static partial Regex Name();

    [GeneratedRegex("^(?<name>[a-z][a-z-]*):", RegexOptions.Multiline)]
    private static partial Regex Target();

    [GeneratedRegex("""new\("(?<name>[a-z0-9-]+)",""")]
    private static partial Regex OptionSpec();

    [GeneratedRegex(@"(?<name>\w+)")]
    private static partial Regex Word();

    [GeneratedRegex("""
        "(?<name>[a-z]+(-[a-z0-9]+)*/\d+)"
        """)]
    private static partial Regex QuotedEvent();

    /// <summary>As System.CommandLine's options are declared, and as the benchmarks read theirs.</summary>
    [GeneratedRegex("""
        (new( Option<[^>]*>)?|Option)\("(?<name>--[a-z][a-z0-9-]*)"
        """)]
    private static partial Regex DeclaredOption();
}
