namespace Fabric.Actors;

/// <summary>An interned text as a journal has it.</summary>
/// <param name="LastOrdering">The position of the last append that carried it.</param>
public sealed record StoredText(InternedText Text, long LastOrdering, bool IsIntact);
