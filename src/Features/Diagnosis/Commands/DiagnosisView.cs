using Fabric.CommandLine.Output;

namespace Fabric.Diagnosis;

/// <summary>Prints a diagnosis: the summary, then the causing change, the evidence and the remedy.</summary>
internal static class DiagnosisView
{
    private const int MaxIncidents = 10, MaxChanges = 5;

    /// <param name="isSurvey">Whether the incidents are of different connections.</param>
    public static void Write(DiagnosisResult result, bool isSurvey, bool isVerbose, TextOutput output)
    {
        foreach (var line in Lines(result, isSurvey, isVerbose))
            output.WriteLine(line.TrimEnd(' '));
    }

    private static IEnumerable<string> Lines(DiagnosisResult result, bool isSurvey, bool isVerbose)
    {
        var (incidents, maxIncidents) = isVerbose ? (result.Incidents, int.MaxValue) : (result.ProminentIncidents, MaxIncidents);
        yield return isSurvey && result.Status == DiagnosisStatus.Allowed ? result.Summary : $"{result.StatusSymbol} {result.Summary}";
        if (result.Scope is { } scope)
            yield return $"  {scope}";
        foreach (var (index, incident) in incidents.Take(maxIncidents).Index())
        {
            yield return "";
            if (index > 0 || !result.SummaryCoversFirstIncident)
                yield return $"{(incident.To is not null ? "Earlier: " : isSurvey ? "" : "Also: ")}✗ {incident.PeriodText}: {incident.Reason}.";
            foreach (var line in (!isSurvey ? [] : isVerbose ? incident.Connections : incident.FirstConnections).Concat(Details(incident, isVerbose)))
                yield return $"  {line}";
        }
        if (incidents.Length > maxIncidents)
        {
            yield return "";
            yield return $"… and {incidents.Length - maxIncidents} more; --verbose shows all.";
        }
        // A cause with few attempts, such as a blocked DNS lookup, may matter most.
        foreach (var ongoing in incidents.Skip(maxIncidents).Where(incident => incident.To is null))
            yield return $"✗ {ongoing.PeriodText}: {ongoing.Reason}.";
        var foldedHeading = isVerbose ? "Also recorded:" : "Also recorded (--verbose has the details):";
        foreach (var line in result.Folded.IsEmpty ? [] : result.Folded.Select(folded => $"  {folded.Text}").Prepend(foldedHeading).Prepend(""))
            yield return line;
        foreach (var line in result.Probes.SelectMany(probe => probe.Lines.Select(p => $"  {p.Experiment,-6}  {p.Result}").Prepend(probe.Heading).Prepend("")))
            yield return line;
        foreach (var step in new[] { result.ProbeStep, result.NextStep }.OfType<Remedy>())
        {
            foreach (var line in step.CommandLines.Select(command => $"  {command}").Prepend(step.Text).Prepend(""))
                yield return line;
        }
        var caveats = result.Caveats.Concat(isVerbose ? result.MinorNotes : []).ToList();
        foreach (var line in caveats.Count == 0 ? [] : caveats.Select(note => $"! {note}").Prepend(""))
            yield return line;
    }

    private static IEnumerable<string> Details(Incident incident, bool isVerbose) =>
    [
        .. incident.Changes.Take(isVerbose ? int.MaxValue : MaxChanges)
            .SelectMany(change => change.Fields.Select(field => $"          {field}").Prepend($"{DiagnosisText.Time(change.At)}  {change}")),
        .. !isVerbose && incident.Changes.Length - MaxChanges is > 0 and var more ? [$"… and {more} more changes"] : Array.Empty<string>(),
        .. incident.Evidence,
        .. isVerbose && incident.Events is { } events ? EventLines(events) : [],
        .. incident.LikelyCause is { } inference ? [$"Likely cause: {inference}"] : Array.Empty<string>(),
        .. incident.NotChecked.IsEmpty ? [] : (string[])[$"Not checked: {string.Join("; ", incident.NotChecked)}."],
        .. incident.From is null && incident.Changes.IsEmpty ? ["An earlier --since shows when it began."] : Array.Empty<string>(),
        .. incident.Remedy is { } remedy ? ["", remedy.Text, .. remedy.CommandLines.Select(line => $"  {line}")] : Array.Empty<string>(),
    ];

    private static IEnumerable<string> EventLines(EventChain events) =>
        CauseLines.Of(events.Chain, DateTimeOffset.UtcNow).Select(line => $"  {line}").Prepend($"Events on {events.Node}, each above its cause:");
}
