using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>A query for a node's flow records.</summary>
/// <param name="Until">Null: now.</param>
public sealed record TrafficQuery(DateTimeOffset Since, DateTimeOffset? Until, TrafficFilter Filter)
{
    public const int DefaultLimit = 10_000, MaxLimit = 100_000;

    public static ImmutableArray<string> Parameters { get; } = ["since", "until", "limit", "denials", .. TrafficFilter.Parameters];

    /// <summary>The maximum number of records per node.</summary>
    public int Limit { get; init; } = DefaultLimit;

    /// <summary>A further condition, for a reader in the same process. The limit counts only the flows that meet it.</summary>
    public Predicate<TrafficFlow>? Where { get; init; }

    /// <summary>The same for a flow's sums. It is checked first, and saves decoding the flow.</summary>
    public Func<TrafficCounts, TrafficOutcomes, bool>? WhereSums { get; init; }

    /// <summary>The same for losses.</summary>
    public Predicate<LossScope>? WhereLoss { get; init; }

    /// <summary>Whether to fill in <see cref="TrafficResult.Denials"/>.</summary>
    public bool IncludeDenials { get; init; }

    /// <summary>Without <c>since</c>, it asks for the last hour.</summary>
    /// <exception cref="TrafficFilterException">A value is invalid.</exception>
    public static TrafficQuery Parse(Func<string, string?> valueOf, DateTimeOffset now)
    {
        return new TrafficQuery(Time("since") ?? now.AddHours(-1), Time("until"), TrafficFilter.Parse(valueOf))
        {
            Limit = valueOf("limit") is not { } limit ? DefaultLimit
                : int.TryParse(limit, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= MaxLimit ? number
                : throw new TrafficFilterException("limit", limit, $"a number from 0 to {MaxLimit}"),
            IncludeDenials = valueOf("denials") switch
            {
                null or "false" => false,
                "true" => true,
                var other => throw new TrafficFilterException("denials", other, "true or false"),
            },
        };

        DateTimeOffset? Time(string name) => valueOf(name) is not { } text ? null
            : EventBound.TryParse(text, now, out var bound) && bound.Time is { } time ? time
            : throw new TrafficFilterException(name, text, "a time, such as 10m or 2026-05-04T03:02:01Z");
    }

    /// <summary>The path and query string of the admin route.</summary>
    public string ToPath() => string.Create(CultureInfo.InvariantCulture, $"{TrafficResult.Path}?since={Rfc3339TimeConverter.Text(Since)}&limit={Limit}")
        + (Until is { } until ? $"&until={Rfc3339TimeConverter.Text(until)}" : "") + (IncludeDenials ? "&denials=true" : "")
        // The failure filter is not sent: a flow's failure is known only after the nodes' records are merged.
        + string.Concat((Filter with { OnlyFailed = false }).ToParameters().Select(p => $"&{p.Name}={Uri.EscapeDataString(p.Value)}"));
}
