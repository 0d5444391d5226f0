namespace Fabric.Messages.Cni;

/// <summary>The result of running a delegated plugin.</summary>
/// <param name="Id">The id of the corresponding <see cref="CniExecFrame"/>.</param>
/// <param name="Outcome">How the run ended.</param>
/// <param name="Status">Exit code, signal or errno, as <paramref name="Outcome"/> says; otherwise 0.</param>
/// <param name="Stdout">Up to <see cref="MaxStdout"/> bytes.</param>
/// <param name="Stderr">The first <see cref="MaxStderr"/> bytes of stderr. For NotFound and NotStarted, an error message from the CNI binary.</param>
public sealed record CniExecResultFrame(
    uint Id, CniExecOutcome Outcome, int Status, ReadOnlyMemory<byte> Stdout, ReadOnlyMemory<byte> Stderr)
{
    /// <summary>The limit on a plugin's output. A typical result has a few hundred bytes.</summary>
    public const int MaxStdout = 768 * 1024;

    /// <summary>How much of a plugin's log is kept.</summary>
    public const int MaxStderr = 64 * 1024;

    /// <summary>The frame's bytes; empty if it exceeds the size limit.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new CniFrameWriter(CniFrameKind.ExecResult, Stdout.Length + Stderr.Length + 32);
        writer.UInt32(Id);
        writer.Int32((int)Outcome);
        writer.Int32(Status);
        writer.Blob(Stdout.Span);
        writer.Blob(Stderr.Span);
        return writer.Finish();
    }

    /// <summary>Decodes a payload; <paramref name="frame"/> is set only when the result is
    /// <see cref="CniFrameFault.None"/>.</summary>
    public static CniFrameFault Decode(ReadOnlySpan<byte> payload, out CniExecResultFrame? frame)
    {
        var reader = new CniPayloadReader(payload);
        var decoded = new CniExecResultFrame(
            reader.UInt32(), (CniExecOutcome)reader.Int32(), reader.Int32(), reader.Blob().ToArray(), reader.Blob().ToArray());
        if (decoded.Outcome is < CniExecOutcome.Exited or > CniExecOutcome.OutputTooLong)
            reader.MarkInvalid();
        var fault = reader.End();
        frame = fault == CniFrameFault.None ? decoded : null;
        return fault;
    }
}

/// <summary>How a delegated plugin's run ended. The numbers are the wire format.</summary>
public enum CniExecOutcome
{
    /// <summary>It exited; the status is its exit code.</summary>
    Exited = 0,

    /// <summary>A signal ended it; the status is the signal's number.</summary>
    Signaled = 1,

    /// <summary>The name holds a slash, is empty, or no directory of CNI_PATH has such an executable; nothing
    /// ran.</summary>
    NotFound = 2,

    /// <summary>It was found and couldn't be started; the status is the errno.</summary>
    NotStarted = 3,

    /// <summary>It ran past its deadline and was killed.</summary>
    TimedOut = 4,

    /// <summary>It wrote more than fits in a frame and was killed.</summary>
    OutputTooLong = 5,
}
