using System.Buffers.Binary;
using System.IO.Compression;
using Fabric.CommandLine;

namespace Fabric.Cli;

/// <summary>Repeats a download through <c>kubectl exec</c>, whose stream can break on a slow connection (kubernetes/kubernetes#60140).</summary>
internal static class ExecDownload
{
    private const int MaxAttempts = 3, EmptyGzipBytes = 20;

    /// <param name="gzipFile">The file that <paramref name="download"/> writes.</param>
    /// <param name="download">Must be safe to repeat.</param>
    /// <exception cref="CommandException">The stream broke each time, or the download failed for another reason.</exception>
    public static async Task RetryAsync(string gzipFile, Func<Task> download, int attempts = MaxAttempts)
    {
        try
        {
            await download();
            // kubectl can lose the end of the output and still report success.
            if (!IsComplete(gzipFile))
                throw new CommandException(ExitCode.Unreachable, KubectlExec.Incomplete);
        }
        catch (CommandException e) when (attempts > 1 && KubectlExec.IsStreamError(e.Message))
        {
            await RetryAsync(gzipFile, download, attempts - 1);
        }
    }

    /// <summary>GZipStream accepts a truncated file, so this checks that the file ends with its data's length modulo 2^32 (RFC 1952).</summary>
    private static bool IsComplete(string gzipFile)
    {
        using var file = File.OpenRead(gzipFile);
        if (file.Length < EmptyGzipBytes)
            return false;
        using var data = new GZipStream(file, CompressionMode.Decompress);
        var buffer = new byte[64 * 1024];
        long length = 0;
        try
        {
            while (data.Read(buffer) is > 0 and var count)
                length += count;
        }
        catch (InvalidDataException)
        {
            return false;
        }
        file.Seek(-sizeof(uint), SeekOrigin.End);
        file.ReadExactly(buffer, 0, sizeof(uint));
        return BinaryPrimitives.ReadUInt32LittleEndian(buffer) == unchecked((uint)length);
    }
}
