using System.ComponentModel;
using System.Diagnostics;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;

namespace Fabric.Capture;

/// <summary>Where a capture goes: a file, standard output or Wireshark.</summary>
internal sealed class CaptureOutput : IDisposable
{
    public const string StandardOutput = "-";

    private const int BufferBytes = 256 << 10;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly Stream _unbuffered;
    private readonly Process? _wireshark;

    private CaptureOutput(Stream stream, string? path, Process? wireshark = null) =>
        (_unbuffered, Stream, Path, _wireshark) = (stream, new BufferedStream(stream, BufferBytes), path, wireshark);

    public Stream Stream { get; }

    /// <summary>Null unless it was opened by a path.</summary>
    public string? Path { get; }

    /// <summary>Whether a program reads it, and may end before the capture.</summary>
    public bool IsPipe => !_unbuffered.CanSeek;

    public bool HasReaderEnded => _wireshark?.HasExited == true;

    /// <param name="mayOverwrite">Whether the user has chosen the path.</param>
    /// <exception cref="CommandException">The file can't be created.</exception>
    public static CaptureOutput Open(string path, bool mayOverwrite)
    {
        if (path == StandardOutput)
            return new CaptureOutput(new StdoutStream(), null);
        try
        {
            // Packets may have secrets, and even headers show who talks to whom.
            var options = new FileStreamOptions
            {
                Mode = mayOverwrite ? FileMode.Create : FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0,
                UnixCreateMode = OwnerOnly,
            };
            return new CaptureOutput(new FileStream(path, options), path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.Failure, $"can't write '{path}': {e.Message} Choose another file with -w", e);
        }
    }

    /// <exception cref="CommandException">Wireshark can't be started.</exception>
    public static CaptureOutput StartWireshark()
    {
        try
        {
            // Wireshark stays open after Ctrl-C has ended the capture.
            var start = Interrupts.Ignoring(new ProcessStartInfo("wireshark", ["-k", "-i", "-"]) { RedirectStandardInput = true });
            var wireshark = Process.Start(start)!;
            return new CaptureOutput(wireshark.StandardInput.BaseStream, null, wireshark);
        }
        catch (Win32Exception e)
        {
            throw new CommandException(ExitCode.Failure, $"wireshark can't be started: {e.Message}. Install it, or write a file with -w", e);
        }
    }

    /// <remarks>The buffer is not flushed here, because the pipe may be broken.</remarks>
    public void Dispose()
    {
        _unbuffered.Dispose();
        _wireshark?.Dispose();
    }
}
