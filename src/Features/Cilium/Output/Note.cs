namespace Fabric.Cilium;

/// <summary>How the result differs from the original, in the report's order.</summary>
internal enum NoteKind
{
    /// <summary>The cluster uses a feature of Cilium that Fabric lacks.</summary>
    MissingFeature,

    /// <summary>An object, or a part of it, has no counterpart in the output.</summary>
    LeftOut,

    /// <summary>The output allows, announces or translates less.</summary>
    Narrowed,

    /// <summary>An object or setting behaves differently under Fabric.</summary>
    ChangedMeaning,

    /// <summary>Nothing is lost, but the user must do something before the output works.</summary>
    Action,

    /// <summary>The only kind that leaves the exit code at 0.</summary>
    Information,
}

/// <summary>One difference. The report groups notes that have the same reason and remedy, so these should not repeat the object's name.</summary>
/// <param name="Source">Null if the note is about no single object.</param>
/// <param name="Field">A path such as <c>spec.egress[0].toFQDNs</c>; null for the whole object.</param>
/// <param name="Reason">Complete sentences, as is the remedy.</param>
internal sealed record Note(NoteKind Kind, SourceObject? Source, string? Field, string Reason, string? Remedy = null);
