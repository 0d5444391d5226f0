namespace Fabric.Cilium;

/// <summary>Notes what keeps the result of a conversion of files from being applied as it is.</summary>
internal static class OutputChecks
{
    public static void Report(CiliumInput input, ConversionOutput output)
    {
        const string Reason = "The result still has Flux's variables.", Remedy = $"Let Flux apply it. For kubectl and Helm: {FluxVariables.Remedy}";
        if (input.IsCluster)
            return;
        foreach (var converted in output.Objects)
        {
            if (VariablesIn(converted.Json.ToJsonString()) is { } names)
                output.Note(NoteKind.Action, converted.Source, names, Reason, Remedy);
            if (converted.Namespace is null && converted.Source.Kind == SourceKinds.Policy)
            {
                output.Note(NoteKind.Action, converted.Source, null, "Its file names no namespace.",
                    "Apply the result in the original's namespace.");
            }
        }
        if (VariablesIn(output.Values.ToJsonString()) is { } inValues)
            output.Note(NoteKind.Action, input.Config.Source, inValues, Reason, Remedy);
    }

    private static string? VariablesIn(string text) => string.Join(", ", FluxVariables.NamesIn(text)) is { Length: > 0 } names ? names : null;
}
