using System.Globalization;
using Fabric.CommandLine.Output;

namespace Fabric.Cilium;

/// <summary>Prints a report as text: a table of what was read, the notes with the weightiest first, and a verdict.</summary>
internal static class ReportView
{
    private const int MaxSubjects = 3;

    private static readonly Dictionary<NoteKind, (string Heading, string Count)> s_words = new()
    {
        [NoteKind.MissingFeature] = ("Features that Fabric lacks", "missing features"), [NoteKind.LeftOut] = ("Left out", "left out"),
        [NoteKind.Narrowed] = ("Narrowed", "narrowed"), [NoteKind.ChangedMeaning] = ("Changed meaning", "changed meaning"),
        [NoteKind.Action] = ("To do", "to do"), [NoteKind.Information] = ("Good to know", ""),
    };

    /// <param name="folder">Where the result was written; null for standard output.</param>
    public static void Write(ConversionReport report, string? folder, bool isVerbose, TextOutput output)
    {
        var table = new Table("KIND", "READ", "EXACT", "CHANGED", "LEFT OUT");
        foreach (var count in report.Sources)
            table.Add([count.Kind, .. new[] { count.Read, count.Exact, count.Changed, count.LeftOut }.Select(n => n.ToString(CultureInfo.InvariantCulture))]);
        if (!report.Sources.IsEmpty)
        {
            table.Write(output);
            output.WriteLine();
        }
        var sections = report.Notes.GroupBy(note => note.Kind, (kind, notes) => (Kind: kind, Groups: notes.GroupBy(n => (n.Reason, n.Remedy)).ToList()))
            .ToList();
        foreach (var (kind, groups) in sections)
        {
            output.WriteLine(s_words[kind].Heading);
            groups.ForEach(group => WriteGroup([.. group], isVerbose, output));
            output.WriteLine();
        }
        var objects = report.Objects.Length == 1 ? "1 object" : $"{report.Objects.Length} objects";
        output.WriteLine($"Wrote the Helm values and {objects}{(folder is null ? "" : $" to {folder}")}.");
        var counts = sections.Where(section => section.Kind != NoteKind.Information).Select(section => $"{s_words[section.Kind].Count} {section.Groups.Count}");
        output.WriteLine(report.IsExact ? "Nothing is left out or narrowed." : $"Review before you move: {string.Join(", ", counts)}.");
    }

    private static void WriteGroup(List<ReportedNote> notes, bool isVerbose, TextOutput output)
    {
        output.WriteLine($"- {notes[0].Reason}");
        var subjects = notes.Where(note => note.Object is not null).ToList();
        var shown = isVerbose || subjects.Count <= MaxSubjects + 1 ? subjects : subjects[..MaxSubjects];
        foreach (var note in shown)
            output.WriteLine($"    {note.Object}{(note.Field is null ? "" : $": {note.Field}")}{(note.File is null ? "" : $" ({note.File})")}");
        if (shown.Count < subjects.Count)
            output.WriteLine($"    and {subjects.Count - shown.Count} more; --verbose shows all");
        if (notes[0].Remedy is { } remedy)
            output.WriteLine($"  remedy: {remedy}");
    }
}
