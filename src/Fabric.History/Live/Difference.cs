using Fabric.Messages;

namespace Fabric.History;

/// <summary>A difference between the journal and Open vSwitch or the kernel.</summary>
/// <param name="What">Such as <c>flow missing</c>.</param>
/// <param name="Subject">The port, link, device or table that it is about.</param>
/// <param name="Wanted">Null if nothing ought to be there.</param>
/// <param name="Found">Null if nothing is there.</param>
/// <param name="Because">The event that says how it should be; null if nothing asks for it.</param>
public sealed record Difference(string What, string Subject, string? Wanted, string? Found, Because? Because)
{
    /// <summary>What to do about it; null where the rest says it.</summary>
    public string? Remedy { get; init; }
}

/// <summary>How to find an event: as a stream's last one of a kind, as the one that carried a text, or in a way that only a feature knows.</summary>
public abstract record Because
{
    public sealed record Event(PersistenceId Stream, string Name) : Because;

    public sealed record Text(long Id) : Because;
}
