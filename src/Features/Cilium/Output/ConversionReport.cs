using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Fabric.Cilium;

/// <summary>The result of <c>fabric convert cilium --output json</c>.</summary>
/// <param name="IsExact">Whether all notes are only information.</param>
internal sealed record ConversionReport(
    bool IsExact, ImmutableArray<KindCount> Sources, ImmutableArray<ReportedNote> Notes, JsonObject Values, ImmutableArray<JsonObject> Objects)
{
    public static ConversionReport Of(CiliumInput input, ConversionOutput output)
    {
        var notes = output.Notes.Where(note => note.Kind != NoteKind.Information).ToLookup(note => note.Source, note => note.Kind);
        var counts =
            from source in input.All
            where SourceKinds.IsCiliums(source.Kind) || source.Kind == SourceKinds.NetworkPolicy
            group notes[source] by source.Kind into kind
            orderby kind.Key
            let leftOut = kind.Count(own => own.Any(note => note is NoteKind.LeftOut or NoteKind.MissingFeature))
            let exact = kind.Count(own => !own.Any())
            select new KindCount(kind.Key, kind.Count(), exact, kind.Count() - exact - leftOut, leftOut);
        var reported = output.Notes.OrderBy(note => note.Kind)
            .Select(note => new ReportedNote(note.Kind, note.Source?.ToString(), note.Source?.File, note.Field, note.Reason, note.Remedy));
        return new ConversionReport(notes.Count == 0, [.. counts], [.. reported], output.Values, [.. output.Objects.Select(o => o.Json)]);
    }
}

/// <summary>What has become of the objects of one kind.</summary>
/// <param name="Exact">Those that have no note but information.</param>
/// <param name="LeftOut">Those that are left out wholly or in part.</param>
internal sealed record KindCount(string Kind, int Read, int Exact, int Changed, int LeftOut);

internal sealed record ReportedNote(NoteKind Kind, string? Object, string? File, string? Field, string Reason, string? Remedy);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true)]
[JsonSerializable(typeof(ConversionReport))]
internal sealed partial class CiliumJson : JsonSerializerContext;
