using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Sources;

namespace Fabric.CommandLine;

/// <summary>Tells the answer of a command in a pod from a broken stream of <c>kubectl exec</c>.</summary>
/// <remarks>
/// kubectl's exit code does not: it is 1 for kubectl's own errors, and can be 0 although the stream has broken (kubernetes/kubernetes#124571). Only its
/// remark about a nonzero exit code proves that the command's status has arrived, which follows the output.
/// </remarks>
public static class KubectlExec
{
    /// <summary>As the first argument of <c>fabric</c>, it makes <see cref="ExitCode.MarkedOk"/> the exit code for success.</summary>
    public const string MarkSuccessOption = "--mark-success";

    public const string Remedy = "check the connection to the API server";

    public const string Incomplete = "the output of kubectl exec is incomplete";

    /// <summary>kubectl's messages for a stream that has broken.</summary>
    private static readonly string[] s_streamErrors = ["error reading from error stream", "connection reset by peer", Incomplete];

    /// <summary>kubectl's messages for a command that the API server, the kubelet or the runtime has not started.</summary>
    private static readonly string[] s_refusals = ["Error from server", "unable to upgrade connection", "Internal error occurred"];

    /// <summary>The arguments at which <c>fabric</c> only exits with <see cref="ExitCode.MarkedOk"/>. The last release prints its version instead.</summary>
    public static string[] ProbeArguments => ["--version", MarkSuccessOption];

    /// <summary>kubectl's last words if the command has exited with a code other than 0.</summary>
    public static string RemarkOn(int exitCode) => $"command terminated with exit code {exitCode}";

    public static bool IsStreamError(string message) => s_streamErrors.Any(text => message.Contains(text, StringComparison.Ordinal));

    /// <param name="error">What kubectl has printed, unless the user has seen it.</param>
    public static CommandException BrokenStream(string? error = null) => new(ExitCode.Unreachable,
        [$"{Incomplete}, so the result is unknown: {Remedy}, and try again", .. (error ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries)]);

    /// <summary>Runs a command that prints one JSON object, whatever its exit code.</summary>
    /// <returns>No answer if the command could not be started, or has failed without one.</returns>
    /// <exception cref="CommandException">The stream has broken.</exception>
    public static async Task<(T? Answer, int ExitCode, string Error)> ExecJsonAsync<T>(
        this Kubectl kubectl, IReadOnlyList<string> arguments, JsonTypeInfo<T> json, CancellationToken cancellationToken, string? input = null)
        where T : class => ParseAnswer(await kubectl.TryRunAsync(arguments, cancellationToken, input), json);

    /// <inheritdoc cref="ExecJsonAsync"/>
    public static (T? Answer, int ExitCode, string Error) ParseAnswer<T>((int ExitCode, string Output, string Error) run, JsonTypeInfo<T> json)
        where T : class
    {
        var (exitCode, output, error) = run;
        if (IsCompleteObject(output))
            return (AgentClient.Deserialize(output, json), exitCode, error);
        if (exitCode == 0)
            throw BrokenStream();
        var hasEnded = error.EndsWith(RemarkOn(exitCode), StringComparison.Ordinal);
        var wasRefused = !IsStreamError(error) && s_refusals.Any(text => error.Contains(text, StringComparison.Ordinal));
        return (hasEnded || wasRefused) && !output.StartsWith('{') ? (null, exitCode, error) : throw BrokenStream(error);
    }

    /// <summary>Whether the text is a whole JSON object.</summary>
    public static bool IsCompleteObject(string text)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            return document.RootElement.ValueKind == JsonValueKind.Object;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
