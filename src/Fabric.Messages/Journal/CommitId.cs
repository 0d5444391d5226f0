namespace Fabric.Messages;

/// <summary>Identifies an append by its writer, the writer's incarnation (incremented at each start), and a counter.</summary>
/// <remarks>If an append's outcome is unknown, the writer resolves it by searching the stream for its commit id.</remarks>
public readonly record struct CommitId(string Writer, long Incarnation, long Counter)
{
    public override string ToString() => $"{Writer}:{Incarnation}:{Counter}";

    public static CommitId Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var last = text.LastIndexOf(':');
        var middle = last > 0 ? text.LastIndexOf(':', last - 1) : -1;
        if (middle < 0 || !long.TryParse(text.AsSpan(middle + 1, last - middle - 1), out var incarnation)
            || !long.TryParse(text.AsSpan(last + 1), out var counter))
            throw new FormatException($"'{text}' is not a commit id (WRITER:INCARNATION:COUNTER)");
        return new CommitId(text[..middle], incarnation, counter);
    }
}
