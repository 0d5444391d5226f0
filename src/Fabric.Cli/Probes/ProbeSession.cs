using System.Diagnostics;
using System.Text.Json;
using Fabric.CommandLine;

namespace Fabric.Cli;

/// <summary>A running <c>fabric probe</c> in a pod. Its ports stay open until the session is disposed.</summary>
internal sealed class ProbeSession : IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(90), s_closeTimeout = TimeSpan.FromSeconds(3);

    private readonly TemporaryPod _pod;
    private readonly string _token;
    private readonly Process _kubectl;
    private readonly Task<string> _error;

    public ProbeSession(Kubectl kubectl, TemporaryPod pod, string token)
    {
        (_pod, _token) = (pod, token);
        _kubectl = kubectl.Start(pod.ExecArgs("fabric", ProbeCommand.Name), captureStdout: true, hasInput: true, captureStderr: true);
        _error = _kubectl.StandardError.ReadToEndAsync();
    }

    public Task<ProbeResponse> ListenAsync(IEnumerable<Listener> listeners, CancellationToken cancellationToken) =>
        ExchangeAsync(new ProbeRequest(_token, [.. listeners], []), cancellationToken);

    /// <summary>Sends all probes at once.</summary>
    public async Task<IReadOnlyList<ProbeResult>> SendAsync(IEnumerable<Probe> probes, CancellationToken cancellationToken) =>
        (await ExchangeAsync(new ProbeRequest(_token, [], [.. probes]), cancellationToken)).Results;

    /// <summary>Stops the probe by closing its input. Merely killing kubectl would leave it running, with its ports still in use at the next check.</summary>
    public async ValueTask DisposeAsync()
    {
        await Kubectl.WriteStdinAsync(_kubectl, []);
        await Task.WhenAny(_kubectl.WaitForExitAsync(), Task.Delay(s_closeTimeout));
        _kubectl.Kill(entireProcessTree: true);
        _kubectl.Dispose();
    }

    public static Task CloseAsync(IEnumerable<ProbeSession> sessions) => Task.WhenAll(sessions.Select(session => session.DisposeAsync().AsTask()));

    /// <exception cref="CommandException">The pod does not answer.</exception>
    private async Task<ProbeResponse> ExchangeAsync(ProbeRequest request, CancellationToken cancellationToken)
    {
        string fault;
        try
        {
            await _kubectl.StandardInput.WriteLineAsync(JsonSerializer.Serialize(request, ProbeJson.Default.ProbeRequest).AsMemory(), cancellationToken);
            if (await _kubectl.StandardOutput.ReadLineAsync(cancellationToken).AsTask().WaitAsync(s_timeout, cancellationToken) is { } line)
                return JsonSerializer.Deserialize(line, ProbeJson.Default.ProbeResponse)!;
            fault = await _error;
        }
        catch (IOException)
        {
            fault = await _error;
        }
        catch (Exception e) when (e is TimeoutException or JsonException)
        {
            fault = e.Message;
        }
        cancellationToken.ThrowIfCancellationRequested();
        throw new CommandException(ExitCode.Unreachable, $"the test pod {_pod.Namespace}/{_pod.Name} does not answer: {fault.Trim()}");
    }
}
