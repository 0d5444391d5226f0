namespace Fabric.Cilium;

/// <summary>Turns what can't be converted into notes.</summary>
internal static class Attempts
{
    /// <summary>Converts an object or a part of it. If that throws an <see cref="UnconvertibleException"/>, it is left out.</summary>
    /// <param name="part">Names what is left out, such as "peer".</param>
    public static void Attempt(this ConversionOutput output, SourceObject source, Action convert, string part = "object")
    {
        try
        {
            convert();
        }
        catch (UnconvertibleException e)
        {
            output.Note(NoteKind.LeftOut, source, e.Field, $"{e.Message} The {part} is left out.", e.Remedy);
        }
    }

    /// <summary>The objects of a kind. If Cilium's configuration has their feature switched off, they have no effect today, and are left out.</summary>
    public static IReadOnlyList<SourceObject> InEffect(this ConversionOutput output, CiliumInput input, string kind, string setting, bool byDefault = false)
    {
        if (input.Config.Source is null || input.Config.IsOn(setting, byDefault) || FluxVariables.AreIn(input.Config[setting]))
            return input[kind];
        foreach (var source in input[kind])
        {
            output.Note(input.IsCluster ? NoteKind.Information : NoteKind.LeftOut, source, null,
                $"It is not converted, because {setting} is off and Cilium ignores it.", "To convert it anyway, pass its file without Cilium's configuration.");
        }
        return [];
    }
}
