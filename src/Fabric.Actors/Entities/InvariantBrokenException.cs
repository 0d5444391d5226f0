namespace Fabric.Actors;

/// <summary>There is a bug, or the journal's events contradict each other. An entity that throws it restarts from its journal.</summary>
public sealed class InvariantBrokenException(string message) : Exception(message);
