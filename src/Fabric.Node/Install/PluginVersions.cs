using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Fabric.Actors;

namespace Fabric.Node.Install;

/// <summary>Queries a CNI plugin on the host for its supported CNI versions (SPEC 1.1, VERSION).</summary>
/// <remarks>
/// The result is cached until the plugin's file changes, so a timeout on a busy node can't remove a working plugin from the configuration.
/// </remarks>
/// <param name="timeout">The timeout for the plugin's response.</param>
internal sealed class PluginVersions(string path, TimeSpan timeout, TimeProvider time)
{
    private const int MaxResponseLength = 64 * 1024;

    // Old plugins require these variables even for VERSION.
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["CNI_COMMAND"] = "VERSION", ["CNI_CONTAINERID"] = "none", ["CNI_NETNS"] = "none", ["CNI_IFNAME"] = "none", ["CNI_PATH"] = "none",
    };

    private (DateTime Written, long Length) _cachedFileStamp;
    private ImmutableArray<string> _cachedVersions;

    /// <summary>The versions that the plugin supports; empty if it is not installed.</summary>
    /// <exception cref="IOException">The plugin gave no valid response; the message says why.</exception>
    public async Task<ImmutableArray<string>> GetSupportedAsync()
    {
        var file = SymbolicLinks.Resolve(path);
        if (!file.Exists)
            return [];
        var stamp = (file.LastWriteTimeUtc, file.Length);
        if (_cachedVersions.IsDefault || _cachedFileStamp != stamp)
            (_cachedVersions, _cachedFileStamp) = (ParseVersions(await RunAsync()), stamp);
        return _cachedVersions;
    }

    private async Task<string> RunAsync()
    {
        var start = new ProcessStartInfo(path) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment.Clear();
        foreach (var (name, value) in Variables)
            start.Environment[name] = value;
        using var deadline = new CancellationTokenSource(timeout, time);
        try
        {
            using var plugin = Process.Start(start)!;
            try
            {
                return await ExchangeAsync(plugin, deadline.Token);
            }
            catch (OperationCanceledException e)
            {
                throw new IOException($"{path} does not answer VERSION within {timeout.TotalSeconds:0.#} s", e);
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

    private static async Task<string> ExchangeAsync(Process plugin, CancellationToken cancellationToken)
    {
        try
        {
            await plugin.StandardInput.WriteAsync("""{"cniVersion":"1.0.0"}""".AsMemory(), cancellationToken);
            plugin.StandardInput.Close();
        }
        catch (IOException)
        {
            // The plugin closed its standard input without reading the request.
        }
        var text = new char[MaxResponseLength];
        var length = await plugin.StandardOutput.ReadBlockAsync(text, cancellationToken);
        return new string(text, 0, length);
    }

    private ImmutableArray<string> ParseVersions(string response)
    {
        try
        {
            using var json = JsonDocument.Parse(response);
            if (json.RootElement.TryGetProperty("supportedVersions", out var versions))
                return [.. versions.EnumerateArray().Select(v => v.GetString()!)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Reported below, with the plugin's actual output.
        }
        var output = string.Join(' ', response.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        throw new IOException($"{path} does not answer VERSION: it says '{(output.Length > 200 ? output[..200] + "…" : output)}'");
    }
}
