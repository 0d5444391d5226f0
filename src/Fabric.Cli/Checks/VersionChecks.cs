using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Checks Kubernetes, the container runtimes and Helm against the minimum versions in docs/install/requirements.md.</summary>
internal static partial class VersionChecks
{
    private static readonly Version s_minKubernetes = new(1, 25), s_admissionPolicies = new(1, 30), s_minContainerd = new(1, 6), s_minHelm = new(3, 17);

    private static readonly TimeSpan s_helmTimeout = TimeSpan.FromSeconds(20);

    public static async Task<List<CheckResult>> RunAsync(
        KubectlReader api, ImmutableArray<ClusterNode> nodes, bool usesHelm, CancellationToken cancellationToken)
    {
        var helm = usesHelm ? ReadHelmAsync(cancellationToken) : Task.FromResult<string?>(null);
        return
        [
            CheckKubernetes((await api.ReadAsync("/version", cancellationToken)).GetProperty("gitVersion").GetString()!),
            .. await helm is { } version ? [CheckHelm(version)] : Array.Empty<CheckResult>(),
            .. from node in nodes
               let runtime = node.Object.Status?.NodeInfo?.ContainerRuntimeVersion
               where runtime is { Length: > 0 }
               select CheckRuntime(runtime) with { Node = node.Name },
        ];
    }

    public static CheckResult CheckKubernetes(string text)
    {
        const string Name = "kubernetes";
        if (Parse(text) is not { } version)
            return CheckResult.Skip(Name, $"{text} is not a version number");
        if (version < s_minKubernetes)
            return CheckResult.Fail(Name, $"{text} is too old", $"upgrade to {s_minKubernetes} or later");
        if (version < s_admissionPolicies)
            return CheckResult.Warn(Name, $"{text} can't limit each agent to its own Node and pods", $"upgrade to {s_admissionPolicies} or later");
        return CheckResult.Pass(Name, text);
    }

    /// <param name="text">As a Node reports it: <c>containerd://2.1.4</c>.</param>
    public static CheckResult CheckRuntime(string text)
    {
        const string Name = "container-runtime";
        var shown = text.Replace("://", " ", StringComparison.Ordinal);
        return !text.StartsWith("containerd:", StringComparison.Ordinal) ? CheckResult.Pass(Name, $"{shown}; only containerd is tested")
            : Parse(text) is { } version && version < s_minContainerd
                ? CheckResult.Fail(Name, $"{shown} is too old for CNI 1.0", $"upgrade to containerd {s_minContainerd} or later")
            : CheckResult.Pass(Name, shown);
    }

    public static CheckResult CheckHelm(string text) => Parse(text) is { } version && version < s_minHelm
        ? CheckResult.Warn("helm", $"{text} lacks flags that the manual uses", $"install Helm {s_minHelm} or later") : CheckResult.Pass("helm", text);

    private static Version? Parse(string text) => Version.TryParse(Number().Match(text).Value, out var version) ? version : null;

    /// <returns>Null if Helm is not installed or does not respond.</returns>
    private static async Task<string?> ReadHelmAsync(CancellationToken cancellationToken)
    {
        Process helm;
        try
        {
            helm = Process.Start(new ProcessStartInfo("helm", ["version", "--short"]) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        }
        catch (Win32Exception)
        {
            return null;
        }
        try
        {
            var output = await helm.StandardOutput.ReadLineAsync(cancellationToken).AsTask().WaitAsync(s_helmTimeout, cancellationToken);
            return output?.Split('+')[0];
        }
        catch (TimeoutException)
        {
            return null;
        }
        finally
        {
            helm.Kill(entireProcessTree: true);
            helm.Dispose();
        }
    }

    [GeneratedRegex(@"\d+\.\d+")]
    private static partial Regex Number();
}
