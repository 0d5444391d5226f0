using System.Runtime.InteropServices;
using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>The programs and files that the playground is made of. scripts/playground.sh installs and builds them.</summary>
internal static class PlaygroundTools
{
    private static readonly Lazy<string> s_helmFolder = new(() => Install("install-helm.sh"));
    private static readonly Lazy<string> s_coreDns = new(() => Install("install-coredns.sh"));

    /// <summary>The command that starts the demo's program, also in a shell that has no dotnet in its PATH.</summary>
    public static IReadOnlyList<string> ThisProgram { get; } =
        [Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../../dotnet")), typeof(PlaygroundTools).Assembly.Location];

    /// <summary>An archive of the image fabric:dev. The tutorial's test names the one that other tests use too.</summary>
    public static string Image { get; } = Environment.GetEnvironmentVariable("LAB_IMAGE") ?? Path.Combine(LabCheckout.Out, "playground-image.tar");

    public static string Helm => Path.Combine(s_helmFolder.Value, "helm");

    public static string CoreDns => s_coreDns.Value;

    /// <summary>What is missing, with the remedy; null if nothing is.</summary>
    public static string? Missing =>
        (LabKubernetes.MissingForNodes ?? (File.Exists(Image) ? null : $"there is no {Image}")) is { } missing
            ? $"{missing}: run make demo K8S=1 KEEP=1"
            : null;

    private static string Install(string script) => LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", script)).Trim();
}
