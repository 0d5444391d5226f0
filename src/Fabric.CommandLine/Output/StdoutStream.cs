using Fabric.Messages;
using Microsoft.Win32.SafeHandles;

namespace Fabric.CommandLine.Output;

/// <summary>Standard output; the first write clears the progress line.</summary>
public sealed class StdoutStream : WriteOnlyStream
{
    /// <summary>The <see cref="Exception.HResult"/> of a write to a pipe whose reader has closed it: EPIPE.</summary>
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
        // The console stream ignores a broken pipe, so a command that follows events would never exit.
        var stdout = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        // On a file, a FileStream would track its own offset and overwrite data that other processes append.
        return stdout.CanSeek ? Console.OpenStandardOutput() : stdout;
    }

    /// <summary>Standard output that is written when it is flushed or full.</summary>
    public static TextOutput Buffered() => new(new StreamWriter(new StdoutStream(), bufferSize: 16 * 1024));
}
