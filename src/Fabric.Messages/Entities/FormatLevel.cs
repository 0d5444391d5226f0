namespace Fabric.Messages;

/// <summary>The levels of the forms in which journals and cluster streams are written.</summary>
/// <remarks>
/// A release that brings new forms has the next level. It reads all levels up to its own, and writes the new forms once the cluster's upgrade to that
/// level is final: from then on no release that lacks them can take part.
/// </remarks>
public static class FormatLevel
{
    public const int First = 1;

    /// <summary>The highest that this version reads.</summary>
    public const int Newest = 4;
}
