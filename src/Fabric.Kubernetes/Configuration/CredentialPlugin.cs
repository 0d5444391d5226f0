using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using k8s.Exceptions;

namespace Fabric.Kubernetes;

/// <summary>Runs the <c>exec</c> command of a kubeconfig's user (Kubernetes reference, "client-go credential plugins").</summary>
/// <remarks>KubernetesClient's implementation splits arguments at spaces, passes no cluster information, and never renews a certificate.</remarks>
internal static class CredentialPlugin
{
    private const int MaxOutputBytes = 1 << 20;

    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Blocks until the plugin has exited. The plugin inherits standard error.</summary>
    /// <exception cref="KubeConfigException">The plugin failed. The message never contains its output, which may be secret.</exception>
    public static ExecCredentialStatus Run(KubeconfigSection exec, KubeconfigSection cluster)
    {
        if (exec.Text("command") is not { } command || exec.Text("apiVersion") is not { } version)
            throw new FormatException("exec needs the fields command and apiVersion");
        if (exec.Text("interactiveMode") == "Always")
            throw Failure(command, "needs a terminal (interactiveMode: Always); use one that works unattended");
        var start = new ProcessStartInfo(command.Contains('/') ? exec.FilePath("command")! : command, exec.Texts("args"))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        foreach (var variable in exec.Sections("env"))
            start.Environment[variable.Text("name") ?? throw new FormatException("each entry of exec's env needs a name")] = variable.Text("value") ?? "";
        var spec = new ExecCredentialSpec(Interactive: false, exec.Flag("provideClusterInfo") ? Describe(cluster) : null);
        start.Environment["KUBERNETES_EXEC_INFO"] =
            JsonSerializer.Serialize(new ExecCredential(version, "ExecCredential", spec), KubernetesJson.Default.ExecCredential);
        try
        {
            var credential = JsonSerializer.Deserialize(RunAndReadOutput(start), KubernetesJson.Default.ExecCredential);
            if (credential?.ApiVersion != version)
                throw Failure(command, $"answered with apiVersion '{credential?.ApiVersion}', but the kubeconfig says '{version}'");
            if (credential.Status is not ({ Token.Length: > 0 } or { ClientCertificateData.Length: > 0 }))
                throw Failure(command, "returned neither a token nor a certificate");
            var (token, certificate, key, expiry) = credential.Status;
            return new(token is "" ? null : token, certificate is "" ? null : certificate, key is "" ? null : key, expiry);
        }
        catch (Win32Exception e)
        {
            throw Failure(command, $"can't be started: {new Win32Exception(e.NativeErrorCode).Message}. {exec.Text("installHint")}".TrimEnd());
        }
        catch (JsonException)
        {
            throw Failure(command, "did not print an ExecCredential in JSON");
        }
    }

    private static ReadOnlySpan<byte> RunAndReadOutput(ProcessStartInfo start)
    {
        using var process = Process.Start(start)!;
        try
        {
            process.StandardInput.Close();
            using var output = process.StandardOutput.BaseStream;
            var buffer = GC.AllocateUninitializedArray<byte>(MaxOutputBytes);
            var reading = output.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false).AsTask();
            if (reading.Wait(RunTimeout) && reading.Result == buffer.Length)
                throw Failure(start.FileName, $"printed more than {MaxOutputBytes >> 20} MiB");
            if (!reading.IsCompleted || !process.WaitForExit(RunTimeout))
                throw Failure(start.FileName, $"did not finish within {RunTimeout.TotalSeconds:0} s");
            return process.ExitCode == 0 ? buffer.AsSpan(0, reading.Result) : throw Failure(start.FileName, $"failed with exit code {process.ExitCode}");
        }
        finally
        {
            if (!process.HasExited)
                process.Kill(entireProcessTree: true);
        }
    }

    private static ExecCluster Describe(KubeconfigSection cluster) => new(
        cluster.Text("server"),
        cluster.Text("tls-server-name"),
        cluster.Flag("insecure-skip-tls-verify"),
        KubeconfigContext.ReadPem(cluster, "certificate-authority") is { } pem ? Convert.ToBase64String(Encoding.UTF8.GetBytes(pem)) : null,
        cluster.Text("proxy-url"),
        cluster.FindEntry("extensions", "client.authentication.k8s.io/exec")?.Json("extension"));

    private static KubeConfigException Failure(string command, string problem) => new($"the credential plugin {command} {problem}");
}

/// <summary>A plugin's input, with a spec, and its output, with a status.</summary>
internal sealed record ExecCredential(string? ApiVersion, string? Kind, ExecCredentialSpec? Spec, ExecCredentialStatus? Status = null);

internal sealed record ExecCredentialSpec(bool Interactive, ExecCluster? Cluster);

internal sealed record ExecCredentialStatus(string? Token, string? ClientCertificateData, string? ClientKeyData, DateTimeOffset? ExpirationTimestamp);

internal sealed record ExecCluster(
    string? Server,
    [property: JsonPropertyName("tls-server-name")] string? TlsServerName,
    [property: JsonPropertyName("insecure-skip-tls-verify")] bool SkipsTlsVerify,
    [property: JsonPropertyName("certificate-authority-data")] string? CertificateAuthorityData,
    [property: JsonPropertyName("proxy-url")] string? ProxyUrl,
    JsonElement? Config);
