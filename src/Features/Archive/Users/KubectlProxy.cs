using System.Diagnostics;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;

namespace Fabric.Archive;

/// <summary>Reaches the API server with the user's credentials, whatever their kind, through a socket that only this user can open.</summary>
internal sealed class KubectlProxy : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fabric-proxy-");
    private Process? _process;

    private string Socket => Path.Combine(_folder.FullName, "api.sock");

    /// <exception cref="CommandException">kubectl has failed.</exception>
    public async Task StartAsync(Kubectl kubectl, CancellationToken cancellationToken)
    {
        var paths = $"^{Regex.Escape(HistoryApi.Root)},^{Regex.Escape(AccessReviewObject.SelfPath)}";
        // A gateway such as Rancher's has a path in the server's URL.
        _process = kubectl.Start(["proxy", $"--unix-socket={Socket}", "--accept-hosts=.*", $"--accept-paths={paths}", "--append-server-path"],
            captureStdout: true, hasInput: true, captureStderr: true);
        // Drain stderr: kubectl logs each cancelled request, and would block on a full pipe.
        var errors = _process.StandardError.ReadToEndAsync(CancellationToken.None);
        if (await _process.StandardOutput.ReadLineAsync(cancellationToken) is null)
            throw new CommandException(ExitCode.Unreachable, $"kubectl proxy can't be started: {(await errors).Trim()}");
    }

    /// <summary>The address with which an <see cref="AgentClient"/> reaches a path of the API server.</summary>
    public string AddressOf(string path) => AgentClient.ProxiedAddress(Socket, path);

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        _folder.Delete(recursive: true);
    }
}
