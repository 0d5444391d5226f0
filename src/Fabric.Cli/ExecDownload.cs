using Fabric.CommandLine;

namespace Fabric.Cli;

/// <summary>Repeats a download through <c>kubectl exec</c>, whose stream can break on a slow connection (kubernetes/kubernetes#60140).</summary>
internal static class ExecDownload
{
    private const int MaxAttempts = 3;

    private static readonly string[] s_streamErrors = ["error reading from error stream", "connection reset by peer"];

    /// <param name="download">Must be safe to repeat.</param>
    /// <exception cref="CommandException">The stream broke each time, or the download failed for another reason.</exception>
    public static async Task RetryAsync(Func<Task> download, int attempts = MaxAttempts)
    {
        try
        {
            await download();
        }
        catch (CommandException e) when (attempts > 1 && IsStreamError(e))
        {
            await RetryAsync(download, attempts - 1);
        }
    }

    public static bool IsStreamError(Exception e) => s_streamErrors.Any(text => e.Message.Contains(text, StringComparison.Ordinal));
}
