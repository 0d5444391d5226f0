namespace Fabric.CommandLine;

/// <summary>Thrown when a command fails. The message goes to stderr, and the exit code to the shell.</summary>
public sealed class CommandException(int exitCode, string message, Exception? inner = null) : Exception(message, inner)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>Whether an agent has answered with HTTP 404, for an unknown path or object.</summary>
    public bool IsNotFound { get; init; }
}
