namespace Fabric.CommandLine;

/// <summary>Thrown when a command fails. The message goes to stderr, and the exit code to the shell.</summary>
public sealed class CommandException(int exitCode, string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Creates a message of several lines.</summary>
    public CommandException(int exitCode, string[] lines, Exception? inner = null)
        : this(exitCode, string.Join('\n', lines), inner) => Lines = lines;

    public int ExitCode { get; } = exitCode;

    /// <summary>The message as it is printed. A line break within a line comes from a value, and is escaped.</summary>
    public IReadOnlyList<string> Lines { get; } = [message];

    /// <summary>Whether a name or a path is unknown, as when an agent answers with HTTP 404.</summary>
    public bool IsNotFound { get; init; }
}
