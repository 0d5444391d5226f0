using System.Text.RegularExpressions;
using Fabric.CommandLine.Manifests;

namespace Fabric.Cilium;

/// <summary>Keeps objects with unknown or invalid fields from being converted. Such a field may be meant to restrict its object.</summary>
internal static partial class SourceSchemas
{
    private static ObjectSchemas Schemas => field ??= ObjectSchemas.Standard.With(typeof(SourceSchemas), "cilium-schemas.yaml");

    /// <remarks>A cluster has validated its objects, but a later release of Cilium may have added fields.</remarks>
    public static IReadOnlyList<FieldMistake> Check(SourceObject source, bool isCluster) =>
        isCluster && !SourceKinds.IsCiliums(source.Kind) ? [] : Schemas.Check(source.Kind, source.Json);

    /// <summary>A policy loses only the rules that have unknown fields, so that its pods stay isolated.</summary>
    public static bool IsConvertible(SourceObject source, IReadOnlyList<FieldMistake> mistakes) => mistakes.Count == 0
        || source.Kind is SourceKinds.Policy or SourceKinds.ClusterwidePolicy && mistakes.Count < ObjectSchemas.MaxMistakes
        && mistakes.All(mistake => mistake.IsUnknown && PathInRule().IsMatch(mistake.Path));

    public static void Report(CiliumInput input, ConversionOutput output)
    {
        foreach (var source in input.All.Where(source => !IsConvertible(source, input.MistakesOf(source))))
        {
            foreach (var mistake in input.MistakesOf(source))
                output.Note(NoteKind.LeftOut, source, mistake.Path, $"This {(mistake.IsUnknown ? "" : "field ")}{mistake.Problem}. The object is left out.",
                    AsSentence(mistake.Remedy));
        }
    }

    public static string AsSentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..]}.";

    [GeneratedRegex(@"\A(spec|specs\[\d+\])\.(in|e)gress(Deny)?\[\d+\]\.")]
    private static partial Regex PathInRule();
}
