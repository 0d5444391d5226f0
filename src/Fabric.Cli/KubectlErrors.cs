using System.Text;
using Fabric.CommandLine;

namespace Fabric.Cli;

/// <summary>Forwards the standard error of <c>kubectl exec</c>, without its closing remark about an exit code that is part of Fabric's answer.</summary>
internal static class KubectlErrors
{
    private const int MaxRemarkBytes = 64;

    /// <summary>The remark stays for other codes, because it may be the only sign of a command that was killed.</summary>
    private static readonly byte[][] s_remarks =
    [
        .. new[] { ExitCode.Failure, ExitCode.Usage, ExitCode.Unreachable, ExitCode.WouldBlock, ExitCode.MarkedOk, ExitCode.Interrupted }
            .Select(code => Encoding.UTF8.GetBytes($"{KubectlExec.RemarkOn(code)}\n")),
    ];

    /// <returns>The end of the text, with the remark if there is one.</returns>
    public static async Task<string> ForwardAsync(Stream from, Stream to)
    {
        // The last line is held back while it may be the remark. All else is forwarded at once, because it may be a prompt.
        var (buffer, held, tail) = (new byte[4096], Array.Empty<byte>(), Array.Empty<byte>());
        while (await from.ReadAsync(buffer) is > 0 and var count)
        {
            tail = [.. tail.TakeLast(MaxRemarkBytes), .. buffer[..count]];
            byte[] text = [.. held, .. buffer[..count]];
            var lastLine = text[(text.AsSpan(..^1).LastIndexOf((byte)'\n') + 1)..];
            held = Array.Exists(s_remarks, remark => remark.AsSpan().StartsWith(lastLine)) ? lastLine : [];
            await to.WriteAsync(text.AsMemory(..^held.Length));
            await to.FlushAsync();
        }
        if (held is not [.., (byte)'\n'])
            await to.WriteAsync(held);
        return Encoding.UTF8.GetString(tail).TrimEnd();
    }
}
