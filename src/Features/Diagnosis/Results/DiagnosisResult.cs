using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The result of <c>fabric why</c>, which the web UI shows too.</summary>
/// <param name="Status">Whether the connections work at the end of the time range.</param>
/// <param name="Summary">The result in one line.</param>
/// <param name="Incidents">Ongoing incidents first. A single connection's are ordered newest first, and a survey's by what worked until recently.</param>
/// <param name="Notes">Caveats about the result's completeness.</param>
/// <param name="Missing">The nodes whose evidence was needed but unavailable.</param>
public sealed record DiagnosisResult(DiagnosisStatus Status, string Summary, DateTimeOffset Since, DateTimeOffset Until, ImmutableArray<Incident> Incidents,
    ImmutableArray<string> Notes, ImmutableArray<UnresponsiveNode> Missing)
{
    [JsonIgnore]
    public bool IsFailing => Status is DiagnosisStatus.Fails or DiagnosisStatus.Partly;

    [JsonIgnore]
    public string StatusSymbol => IsFailing ? "✗" : Status == DiagnosisStatus.Works ? "✓" : "?";

    /// <summary>In a survey, a line for each kind of failure that a healthy cluster has too. These don't count for the status.</summary>
    public ImmutableArray<FoldedFailures> Folded { get; init; } = [];

    /// <summary>What a result without a failure does not cover; null for other results.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Scope { get; init; }

    /// <summary>The results of <c>--probe</c>.</summary>
    public ImmutableArray<ProbeResult> Probes { get; init; } = [];

    /// <summary>Whether the client is one that an agent can send packets for.</summary>
    [JsonIgnore]
    public bool CanProbe { get; init; } = true;

    /// <summary>The command that runs the experiments; null unless they could change the answer.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Remedy? ProbeStep { get; init; }

    /// <summary>How to investigate further; null unless the evidence leaves the cause open.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Remedy? NextStep { get; init; }

    /// <summary>The incidents that <see cref="Folded"/> does not cover.</summary>
    [JsonIgnore]
    public ImmutableArray<Incident> ProminentIncidents => Incidents.RemoveAll(incident => incident.FoldedAs is not null);

    /// <summary>Those of the notes that can't change the answer.</summary>
    [JsonIgnore]
    public ImmutableArray<string> MinorNotes { get; init; } = [];

    /// <summary>The missing nodes and the notes that could change the answer, a sentence each.</summary>
    [JsonIgnore]
    public IEnumerable<string> Caveats => Missing.GroupBy(node => node.Error, node => node.Node.Value)
        .Select(nodes => $"The evidence of {DiagnosisText.List(nodes)} is missing: {nodes.Key}").Concat(Notes.Except(MinorNotes));

    /// <summary>Whether <see cref="Summary"/> already gives the first incident's time and reason.</summary>
    [JsonIgnore]
    public bool SummaryCoversFirstIncident { get; init; }
}

/// <summary>A period in which connections failed for one reason.</summary>
/// <param name="From">Null if it began before the time range.</param>
/// <param name="To">Null if it is ongoing.</param>
/// <param name="Attempts">How many failed attempts were recorded.</param>
/// <param name="Connections">The affected connections, as <c>SOURCE → TARGET (PORT)</c>.</param>
/// <param name="Evidence">A sentence for each observation.</param>
public sealed record Incident(Cause Cause, string Reason, DateTimeOffset? From, DateTimeOffset? To, long Attempts, ImmutableArray<string> Connections,
    ImmutableArray<ObjectChange> Changes, ImmutableArray<string> Evidence, Remedy? Remedy)
{
    private const int MaxConnections = 5;

    /// <summary>An inference, as a sentence. <see cref="Reason"/> and <see cref="Evidence"/> have only what was observed.</summary>
    public string? LikelyCause { get; init; }

    /// <summary>The name of the hypothesis that the facts confirm; null if none does, or if the rules or the Service say all.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Explanation { get; init; }

    /// <summary>The possible causes that only <c>--probe</c> can check.</summary>
    public ImmutableArray<string> NotChecked { get; init; } = [];

    /// <summary>Whether only the present state shows it, so that it may have begun before <see cref="From"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFoundNow { get; init; }

    /// <summary>A question about just one of its connections; null if its client can't be probed.</summary>
    [JsonIgnore]
    public WhyQuestion? Example { get; init; }

    /// <summary>The events that led to it; null unless the flow tables caused it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EventChain? Events { get; init; }

    /// <summary>Whether it affected the DNS lookup rather than the connection itself.</summary>
    [JsonPropertyName("isOfLookup")]
    public bool IsDnsFailure { get; init; }

    /// <summary>Whether all of its connections are to a DNS server's port.</summary>
    [JsonIgnore]
    public bool IsToResolver { get; init; }

    /// <summary>Set if a line of <see cref="DiagnosisResult.Folded"/> covers it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NoiseKind? FoldedAs { get; init; }

    /// <summary>When one of its connections last succeeded before its end; null if none did.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? LastSuccess { get; init; }

    [JsonIgnore]
    public DateTimeOffset? LastFailure { get; init; }

    /// <summary>Whether clients tried meanwhile, even if <see cref="Attempts"/> can't count them.</summary>
    [JsonIgnore]
    public bool HadAttempts { get; init; }

    /// <summary>A few of the connections, and the number of the others.</summary>
    [JsonIgnore]
    public ImmutableArray<string> FirstConnections => Connections.Length <= MaxConnections ? Connections
        : [.. Connections[..(MaxConnections - 1)], $"… and {Connections.Length - MaxConnections + 1} more connections"];

    [JsonIgnore]
    public string PeriodText => (From, To) switch
    {
        _ when IsFoundNow => "now",
        ({ } from, { } to) => $"from {DiagnosisText.Time(from)} to {DiagnosisText.Time(to)}",
        ({ } from, null) => $"since {DiagnosisText.Time(from)}",
        (null, { } to) => $"until {DiagnosisText.Time(to)}",
        _ => "during the whole time range",
    };
}

/// <summary>A chain of causes in the journal of one node.</summary>
public sealed record EventChain(NodeName Node, CauseChain Chain);

/// <summary>A suggested fix for an incident.</summary>
/// <param name="Command">Can be pasted into a shell.</param>
public sealed record Remedy(string Text, string? Command = null)
{
    /// <summary>Whether the line breaks in <see cref="Command"/> are Fabric's own. Otherwise they come from a value, and are shown escaped.</summary>
    [JsonIgnore]
    public bool IsMultiline { get; init; }

    [JsonIgnore]
    public string[] CommandLines => Command is null ? [] : IsMultiline ? Command.Split('\n') : [Command];
}

[JsonConverter(typeof(JsonStringEnumConverter<DiagnosisStatus>))]
public enum DiagnosisStatus
{
    /// <summary>The rules allow it, and connections were established.</summary>
    [JsonStringEnumMemberName("works")]
    Works,

    /// <summary>Nothing is known to fail, but no success was observed.</summary>
    [JsonStringEnumMemberName("allowed")]
    Allowed,

    /// <summary>A part of the path could not be checked.</summary>
    [JsonStringEnumMemberName("unknown")]
    Unknown,

    /// <summary>The source has no pod.</summary>
    [JsonStringEnumMemberName("gone")]
    Gone,

    /// <summary>Only some clients, endpoints, ports or packets fail.</summary>
    [JsonStringEnumMemberName("partly")]
    Partly,

    [JsonStringEnumMemberName("fails")]
    Fails,
}

/// <summary>The JSON output of <c>fabric why</c>.</summary>
internal sealed record DiagnosisDocument(DiagnosisResult Diagnosis);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(DiagnosisDocument))]
internal sealed partial class DiagnosisJson : JsonSerializerContext;
