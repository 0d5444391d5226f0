using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A warning about missing evidence.</summary>
/// <param name="Period">Covers all of the gap. <see cref="Period.Always"/> if it concerns no particular time.</param>
/// <param name="Seconds">The total time without evidence, if the period spans several short gaps.</param>
public sealed record EvidenceGap(string Text, Period Period, long? Seconds = null)
{
    public static EvidenceGap Always(string text) => new(text, Period.Always);

    public static EvidenceGap Before(string text, DateTimeOffset end) => new(text, Period.Always with { To = end });

    public static EvidenceGap Of(MissingHistory gap) =>
        new(DiagnosisText.Sentence(gap.Text), new Period(gap.From ?? DateTimeOffset.MinValue, gap.To ?? DateTimeOffset.MaxValue));

    /// <summary>Turns a node's own warning, which begins with "it", into a sentence.</summary>
    public EvidenceGap On(NodeName node) => this with { Text = $"Node {node}: {Text}." };
}

/// <summary>The part that a node's answers have in common.</summary>
public abstract record NodeAnswer
{
    private readonly ImmutableArray<string> _untimedGaps = [];

    /// <summary>Warnings about data that is missing from the answer.</summary>
    [JsonPropertyName("timedGaps")]
    public ImmutableArray<EvidenceGap> Gaps { get => field.IsDefault ? [.. _untimedGaps.Select(EvidenceGap.Always)] : field; init; }

    /// <summary>The same without their times, as the last release sends and reads them.</summary>
    [JsonPropertyName("gaps")]
    public ImmutableArray<string> GapTexts { get => [.. Gaps.Select(gap => gap.Text)]; init => _untimedGaps = value.IsDefault ? [] : value; }

    /// <summary>The agent's clock when it answered; null for files.</summary>
    public DateTimeOffset? Now { get; init; }
}
