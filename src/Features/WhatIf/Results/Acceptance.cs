using System.Collections.Immutable;
using System.IO.Enumeration;
using System.Text.Json;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>An entry in the file of accepted findings. Its names may contain <c>*</c>, and a field that is null matches everything.</summary>
/// <param name="Node">Set in an entry that accepts a node's missing records instead of a finding.</param>
/// <param name="MaxGap">Restricts <paramref name="Node"/> to gaps of up to this total length, such as those of agent restarts.</param>
/// <param name="Unevaluated">Set in an entry that accepts objects that are not evaluated. Its field in the file is <c>object</c>.</param>
public sealed record Acceptance(
    string Reason, string? From = null, string? To = null, string? Port = null, Effect? Effect = null, string? Node = null, TimeSpan? MaxGap = null,
    string? Unevaluated = null)
{
    private static readonly string[] s_fields = ["from", "to", "port", "effect", "node", "maxGap", "object", "reason"];

    /// <exception cref="CommandException">The text is invalid.</exception>
    public static ImmutableArray<Acceptance> Parse(string file, string text)
    {
        try
        {
            return [.. YamlObjects.Read(text).SelectMany(document => EntriesOf(document.Object)).Select(Parse)];
        }
        catch (FormatException e)
        {
            throw new CommandException(ExitCode.Usage, $"--accept {file}: {e.Message}", e);
        }
    }

    /// <summary>Marks the findings, missing records and unevaluated objects that an entry matches.</summary>
    public static WhatIfResult Apply(ImmutableArray<Acceptance> entries, WhatIfResult result) => result with
    {
        Findings = [.. result.Findings.Select(finding => finding with { Accepted = entries.FirstOrDefault(entry => entry.Matches(finding))?.Reason })],
        Missing = [.. result.Missing.Select(missing => missing with { Accepted = entries.FirstOrDefault(entry => entry.Matches(missing))?.Reason })],
        NotEvaluated = [.. result.NotEvaluated.Select(other => other with { Accepted = entries.FirstOrDefault(entry => entry.Matches(other))?.Reason })],
    };

    private static JsonElement[] EntriesOf(JsonElement document) => document.EnumerateObject().ToArray() switch
    {
        [{ Name: "accept", Value.ValueKind: JsonValueKind.Array } list] => [.. list.Value.EnumerateArray()],
        [{ Name: "accept", Value.ValueKind: JsonValueKind.Null }] => [],
        _ => throw new FormatException("it must have the one field accept, with a list of entries"),
    };

    private static Acceptance Parse(JsonElement entry, int index)
    {
        var place = $"accept[{index}]";
        if (entry.ValueKind != JsonValueKind.Object)
            throw new FormatException($"{place} must have fields, such as from, to and reason");
        foreach (var field in entry.EnumerateObject())
        {
            if (!s_fields.Contains(field.Name))
                throw new FormatException($"{place}.{field.Name}: there is no such field; there are {string.Join(", ", s_fields)}");
            if (field.Value.ValueKind != JsonValueKind.String)
                throw new FormatException($"{place}.{field.Name} must be text, such as shop/web, Service shop/db, tcp/5432 or 5m");
        }
        var effects = Enum.GetValues<Effect>().ToDictionary(effect => EnumNames.Of(effect));
        Effect? effect = entry.TextAt("effect") is not { } name ? null : effects.TryGetValue(name, out var known) ? known
            : throw new FormatException($"{place}.effect is {name}: must be one of {string.Join(", ", effects.Keys)}");
        TimeSpan? maxGap = entry.TextAt("maxGap") is not { } length ? null : Retention.TryParseAge(length, out var gap) ? gap
            : throw new FormatException($"{place}.maxGap is {length}: must be a duration such as 90s, 5m or 1h");
        var parsed = new Acceptance(
            entry.TextAt("reason") ?? "", entry.TextAt("from"), entry.TextAt("to"), entry.TextAt("port"), effect, entry.TextAt("node"), maxGap,
            entry.TextAt("object"));
        var isValid = parsed is { From: not null } or { To: not null } ? parsed is { Node: null, MaxGap: null, Unevaluated: null }
            : parsed is { Port: null, Effect: null } and ({ Node: not null, Unevaluated: null } or { Node: null, MaxGap: null, Unevaluated: not null });
        return isValid ? parsed
            : throw new FormatException($"{place} must have from or to for a finding, only node and maxGap for missing records, or only object");
    }

    private static bool Matches(string? pattern, string text) => pattern is null || FileSystemName.MatchesSimpleExpression(pattern, text, ignoreCase: false);

    private bool Matches(ChangeFinding finding) =>
        (From ?? To) is not null && (Effect is null || Effect == finding.Effect)
        && Matches(From, finding.From) && Matches(To, finding.To) && Matches(Port, finding.Port);

    private bool Matches(OtherObject other) => Unevaluated is not null && Matches(Unevaluated, $"{other.Id}");

    private bool Matches(MissingRecords missing) =>
        Node is not null && Matches(Node, missing.Node.Value) && (MaxGap is not { } maxGap || missing.GapSeconds <= maxGap.TotalSeconds);
}
