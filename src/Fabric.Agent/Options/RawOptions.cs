using System.Collections;
using System.CommandLine;
using System.CommandLine.Parsing;

namespace Fabric.Agent.Options;

/// <summary>The options as text, each with its source.</summary>
public sealed class RawOptions
{
    private readonly Dictionary<string, (string Text, string Source, bool IsDefault)> _values = new(StringComparer.Ordinal);

    /// <summary>Reads the command line, this process's environment, and the YAML file that either names.</summary>
    /// <param name="errors">Receives a message for a file that can't be read and, with <paramref name="refusesUnknown"/>, for each unknown key.</param>
    public static RawOptions Read(ParseResult parsed, ICollection<string> errors, bool refusesUnknown)
    {
        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().ToDictionary(e => (string)e.Key, e => (string)e.Value!);
        var flagValues = new Dictionary<string, string>(StringComparer.Ordinal);
        // The parser gives the flags before a subcommand's name to the root command. They count too, unless the subcommand repeats them.
        foreach (var flag in parsed.RootCommandResult.Children.Concat(parsed.CommandResult.Children).OfType<OptionResult>())
        {
            if (flag.Tokens is [.., var value])
                flagValues[flag.Option.Name.TrimStart('-')] = value.Value;
        }
        var file = flagValues.GetValueOrDefault("config") ?? environment.GetValueOrDefault("FABRIC_CONFIG");
        var yaml = file is null ? new Dictionary<string, string>() : YamlOptions.Read(file, errors);
        return Merge(flagValues, environment, yaml, file ?? "", refusesUnknown ? errors : []);
    }

    /// <summary>Merges flags over environment over YAML over defaults. Unknown keys are errors: a typo must not go unnoticed.</summary>
    /// <param name="errors">Receives a message for each key that is not an option.</param>
    public static RawOptions Merge(
        IReadOnlyDictionary<string, string> flags,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, string> yaml,
        string yamlPath,
        ICollection<string> errors)
    {
        var raw = new RawOptions();
        foreach (var spec in NodeOptionSpecs.All)
        {
            if (flags.TryGetValue(spec.Name, out var flag))
                raw._values[spec.Name] = (NormalizeKeyword(spec.Value, flag), spec.Flag, false);
            else if (environment.TryGetValue(spec.Variable, out var variable))
                raw._values[spec.Name] = (NormalizeKeyword(spec.Value, variable), spec.Variable, false);
            else if (yaml.TryGetValue(spec.Name, out var key))
                raw._values[spec.Name] = (NormalizeKeyword(spec.Value, key), $"{spec.Name} in {yamlPath}", false);
            else if (spec.Default is { } byDefault)
                raw._values[spec.Name] = (byDefault, $"{spec.Flag} (default)", true);
        }
        var names = NodeOptionSpecs.All.Select(s => s.Name).ToHashSet(StringComparer.Ordinal);
        foreach (var key in yaml.Keys.Where(k => !names.Contains(k)))
            errors.Add($"{yamlPath}: '{key}' is not an option; see --help");
        var variables = NodeOptionSpecs.All.Select(s => s.Variable).Append("FABRIC_CONFIG").ToHashSet(StringComparer.Ordinal);
        foreach (var name in environment.Keys.Where(k => k.StartsWith("FABRIC_", StringComparison.Ordinal) && !variables.Contains(k)))
            errors.Add($"environment: {name} is not an option; see --help");
        return raw;
    }

    public string? Text(string name) => _values.TryGetValue(name, out var value) ? value.Text : null;

    /// <summary>Where the value came from, for messages.</summary>
    public string Source(string name) =>
        _values.TryGetValue(name, out var value) ? value.Source : NodeOptionSpecs.Get(name).Flag;

    /// <summary>Whether the option was not set explicitly.</summary>
    public bool IsDefault(string name) => !_values.TryGetValue(name, out var value) || value.IsDefault;

    public void Set(string name, string text, string source) =>
        _values[name] = (NormalizeKeyword(NodeOptionSpecs.Get(name).Value, text), source, false);

    /// <summary>Normalizes a keyword in any letter case to the option's spelling. Any other text is returned unchanged.</summary>
    /// <param name="syntax">As in the help: keywords in lower case and placeholders in upper case, separated by bars.</param>
    private static string NormalizeKeyword(string syntax, string text) =>
        syntax.Split('|').FirstOrDefault(word => !word.Any(char.IsAsciiLetterUpper) && word.Equals(text, StringComparison.OrdinalIgnoreCase)) ?? text;
}
