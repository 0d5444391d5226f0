using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Fabric.Actors;

namespace Fabric.Node.Install;

/// <summary>Asks a CNI plugin on the host which versions of CNI it speaks (SPEC 1.1, VERSION).</summary>
/// <remarks>
/// An answer counts until the plugin's file changes, so a busy node can't take a plugin out of the configuration that was in it before.
/// </remarks>
/// <param name="patience">How long the plugin has for its answer.</param>
internal sealed class PluginVersions(string path, TimeSpan patience, TimeProvider time)
{
    private const int LongestAnswer = 64 * 1024;

    // Plugins that were built before VERSION took no variables want these as well.
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["CNI_COMMAND"] = "VERSION", ["CNI_CONTAINERID"] = "none", ["CNI_NETNS"] = "none", ["CNI_IFNAME"] = "none", ["CNI_PATH"] = "none",
    };

    private (DateTime Written, long Length) _asked;
    private ImmutableArray<string> _answer;

    /// <summary>The versions that the plugin speaks; empty if it is not installed.</summary>
    /// <exception cref="IOException">It gives no answer; the message says why.</exception>
    public async Task<ImmutableArray<string>> AskAsync()
    {
        var file = SymbolicLinks.Follow(path);
        if (!file.Exists)
            return [];
        var stamp = (file.LastWriteTimeUtc, file.Length);
        if (_answer.IsDefault || _asked != stamp)
            (_answer, _asked) = (Read(await RunAsync()), stamp);
        return _answer;
    }

    private async Task<string> RunAsync()
    {
        var start = new ProcessStartInfo(path) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment.Clear();
        foreach (var (name, value) in Variables)
            start.Environment[name] = value;
        using var deadline = new CancellationTokenSource(patience, time);
        try
        {
            using var plugin = Process.Start(start)!;
            try
            {
                return await TalkAsync(plugin, deadline.Token);
            }
            catch (OperationCanceledException e)
            {
                throw new IOException($"{path} does not answer VERSION within {patience.TotalSeconds:0.#} s", e);
            }
            finally
            {
                if (!plugin.HasExited)
                    plugin.Kill(entireProcessTree: true);
            }
        }
        catch (Win32Exception e)
        {
            throw new IOException($"{path} can't be run: {new Win32Exception(e.NativeErrorCode).Message}", e);
        }
    }

    private static async Task<string> TalkAsync(Process plugin, CancellationToken cancellationToken)
    {
        try
        {
            await plugin.StandardInput.WriteAsync("""{"cniVersion":"1.0.0"}""".AsMemory(), cancellationToken);
            plugin.StandardInput.Close();
        }
        catch (IOException)
        {
            // It answers without reading the question, and has closed its end.
        }
        var text = new char[LongestAnswer];
        var length = await plugin.StandardOutput.ReadBlockAsync(text, cancellationToken);
        return new string(text, 0, length);
    }

    private ImmutableArray<string> Read(string answer)
    {
        try
        {
            using var json = JsonDocument.Parse(answer);
            if (json.RootElement.TryGetProperty("supportedVersions", out var versions))
                return [.. versions.EnumerateArray().Select(v => v.GetString()!)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Told below, with what it said instead.
        }
        var said = string.Join(' ', answer.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        throw new IOException($"{path} does not answer VERSION: it says '{(said.Length > 200 ? said[..200] + "…" : said)}'");
    }
}
