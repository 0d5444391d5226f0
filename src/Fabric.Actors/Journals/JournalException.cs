namespace Fabric.Actors;

/// <summary>The journal could not be read or written, or a request contradicts what it holds.</summary>
/// <param name="operation">What was attempted, with the stream or file it concerned.</param>
/// <param name="isTransient">Whether trying again may help (busy, interrupted) or not (corrupt, unknown format).</param>
public sealed class JournalException(string operation, string message, bool isTransient, Exception? inner = null)
    : Exception($"{operation}: {message}", inner)
{
    public string Operation { get; } = operation;

    /// <summary>The message without the operation, so that it is the same for all operations that one fault stops.</summary>
    public string Reason { get; } = message;

    public bool IsTransient { get; } = isTransient;

    /// <summary>Whether the file is damaged, so that only a new journal helps.</summary>
    public bool IsDamage { get; init; }

    /// <summary>
    /// Whether events or a snapshot that a stream's head (the record of its last event and snapshot) refers to are missing from a cluster store.
    /// </summary>
    public bool IsIncomplete { get; init; }

    /// <summary>Whether the file is intact but of a newer format, which only a newer version of Fabric reads.</summary>
    public bool IsNewerFormat { get; init; }

    /// <summary>Whether the disk is full, read-only or failing. The file itself may be intact.</summary>
    public bool IsDiskFault { get; init; }

    /// <summary>The full path of the SQLite file concerned; null if there is none.</summary>
    public string? File { get; init; }
}
