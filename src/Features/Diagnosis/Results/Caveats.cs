namespace Fabric.Diagnosis;

/// <summary>Decides which gaps in the evidence could change a result.</summary>
internal static class Caveats
{
    /// <summary>Attempts recorded this long after a gap show the present state. Within that time, the same loss may still go on.</summary>
    private static readonly TimeSpan s_settlingTime = TimeSpan.FromSeconds(30);

    /// <summary>Adds the gaps to a result as its notes, and marks those that can't change it.</summary>
    /// <param name="lastAttempt">For one connection, when its latest attempt was recorded.</param>
    public static DiagnosisResult AddTo(DiagnosisResult result, IEnumerable<EvidenceGap> gaps, DateTimeOffset? lastAttempt = null)
    {
        var byText = gaps.ToLookup(gap => gap.Text);
        return result with
        {
            Notes = [.. result.Notes.Union(byText.Select(same => same.Key))],
            MinorNotes = [.. result.MinorNotes, .. byText.Where(same => !same.Any(gap => MayChange(gap, result, lastAttempt))).Select(same => same.Key)],
        };
    }

    /// <summary>Whether the gap could hide a present failure, the beginning of a reported one, or a whole incident where the result claims none.</summary>
    private static bool MayChange(EvidenceGap gap, DiagnosisResult result, DateTimeOffset? lastAttempt)
    {
        var period = gap.Period;
        var isRecent = result.Until - period.To < Attempt.MaxGap && !(lastAttempt - period.To > s_settlingTime);
        var hidesBeginning = result.ProminentIncidents.Any(incident => incident.From is { } from
            ? period.From - from < Attempt.Tolerance && from - period.To < Attempt.MaxGap
            : period.From < result.Since);
        var inRange = period.Intersect(new Period(result.Since, result.Until));
        var isLong = (gap.Seconds is { } seconds ? TimeSpan.FromSeconds(seconds) : inRange.To - inRange.From) > Attempt.MaxGap;
        return isRecent || hidesBeginning || isLong && !result.IsFailing && result.Status != DiagnosisStatus.Works;
    }
}
