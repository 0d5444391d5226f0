namespace Fabric.Actors;

/// <summary>A row of the journal's table of interned texts.</summary>
/// <param name="LastOrdering">The position of the last append that included the text.</param>
public sealed record StoredText(InternedText Text, long LastOrdering, bool IsIntact);
