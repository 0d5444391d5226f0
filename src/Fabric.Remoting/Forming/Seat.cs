namespace Fabric.Remoting;

/// <summary>A seat as one agent sees it.</summary>
/// <param name="Version">Of its lease.</param>
/// <param name="Record">Null: it can't be read, and counts as taken while it lives.</param>
/// <param name="IsAlive">Its holder has renewed it, or may have before this agent began to look.</param>
internal sealed record Seat(int Number, long Version, SlotRecord? Record, bool IsAlive);
