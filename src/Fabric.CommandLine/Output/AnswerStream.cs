using Fabric.Messages;
using Microsoft.Win32.SafeHandles;

namespace Fabric.CommandLine.Output;

/// <summary>Standard output; the first write ends the waiting line.</summary>
public sealed class AnswerStream : WriteOnlyStream
{
    /// <summary>The <see cref="Exception.HResult"/> of a write to a pipe that nobody reads any more: EPIPE.</summary>
    public const int BrokenPipe = 32;

    private readonly Stream _stdout = Open();

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        ProgressLine.End();
        _stdout.Write(buffer);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ProgressLine.End();
        return _stdout.WriteAsync(buffer, cancellationToken);
    }

    public override void Flush() => _stdout.Flush();

    private static Stream Open()
    {
        // The console's stream ignores that a pipe has no reader, so that a command that follows events would never end.
        var stdout = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        // In a file it would go by a position of its own, and write over what other processes add.
        return stdout.CanSeek ? Console.OpenStandardOutput() : stdout;
    }

    /// <summary>Standard output that is written when it is flushed or full.</summary>
    public static StreamWriter Buffered() => new(new AnswerStream(), bufferSize: 16 * 1024);
}
