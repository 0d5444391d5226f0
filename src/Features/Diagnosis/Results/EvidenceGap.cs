using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Diagnosis;

/// <summary>A caveat of a diagnosis, with the time for which the evidence is incomplete.</summary>
/// <param name="Period">Covers all of the gap. <see cref="Period.Always"/> if the caveat concerns no particular time.</param>
internal sealed partial record EvidenceGap(string Text, Period Period)
{
    /// <summary>Attempts recorded this long after a gap show the present state. Within that time, the same loss may still go on.</summary>
    private static readonly TimeSpan s_settlingTime = TimeSpan.FromSeconds(30);

    /// <summary>The total time without evidence, if <see cref="Period"/> spans several short gaps.</summary>
    private TimeSpan? Total { get; init; }

    /// <summary>Reads the time from a warning. Agents, also those of earlier releases, and the archive report their gaps as sentences.</summary>
    public static EvidenceGap Parse(string text)
    {
        var times = Timestamp().Matches(text).Select(match => DateTimeOffset.Parse(match.Value, CultureInfo.InvariantCulture)).ToList();
        if (times.Count > 0 && MissingBeginning().IsMatch(text))
            return new EvidenceGap(text, new Period(DateTimeOffset.MinValue, times.Max()));
        if (times.Count == 0 || !BoundedLoss().IsMatch(text))
            return new EvidenceGap(text, Period.Always);
        var total = Seconds().Match(text) is { Success: true } seconds
            ? TimeSpan.FromSeconds(int.Parse(seconds.Groups[1].Value, CultureInfo.InvariantCulture))
            : (TimeSpan?)null;
        var first = times is [var last] && total is { } length ? last - length : times.Min();
        return new EvidenceGap(text, new Period(first, times.Max())) { Total = total };
    }

    /// <summary>Adds the gaps to a result as its notes, and marks those that can't change it.</summary>
    /// <param name="lastAttempt">For one connection, when its latest attempt was recorded.</param>
    public static DiagnosisResult AddTo(DiagnosisResult result, IEnumerable<EvidenceGap> gaps, DateTimeOffset? lastAttempt = null)
    {
        var byText = gaps.ToLookup(gap => gap.Text);
        return result with
        {
            Notes = [.. result.Notes.Union(byText.Select(same => same.Key))],
            MinorNotes = [.. result.MinorNotes, .. byText.Where(same => !same.Any(gap => gap.MayChange(result, lastAttempt))).Select(same => same.Key)],
        };
    }

    /// <summary>Whether the gap could hide a present failure, the beginning of a reported one, or a whole incident where the result claims none.</summary>
    private bool MayChange(DiagnosisResult result, DateTimeOffset? lastAttempt)
    {
        var isRecent = result.Until - Period.To < OutcomeFindings.MaxGap && !(lastAttempt - Period.To > s_settlingTime);
        var hidesBeginning = result.ProminentIncidents.Any(incident => incident.From is { } from
            ? Period.From - from < Attempt.Tolerance && from - Period.To < OutcomeFindings.MaxGap
            : Period.From < result.Since);
        var inRange = Period.Intersect(new Period(result.Since, result.Until));
        var isLong = (Total ?? inRange.To - inRange.From) > OutcomeFindings.MaxGap;
        return isRecent || hidesBeginning || isLong && !result.IsFailing && result.Status != DiagnosisStatus.Works;
    }

    [GeneratedRegex(@"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,7})?Z")]
    private static partial Regex Timestamp();

    [GeneratedRegex("( before| begins at| left the cluster at| was reinstalled at) [0-9]{4}-")]
    private static partial Regex MissingBeginning();

    [GeneratedRegex("( last at| history ends at) [0-9]{4}-")]
    private static partial Regex BoundedLoss();

    [GeneratedRegex(" for ([0-9]{1,9}) s,")]
    private static partial Regex Seconds();
}
