using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>What this machine can do.</summary>
/// <param name="CanIsolate">Whether jobs get mount, network and process namespaces of their own.</param>
/// <param name="NeedsGuest">Whether the kernel lacks Open vSwitch's datapath.</param>
/// <param name="Kubernetes">The folder with kube-apiserver and etcd; empty if there is none.</param>
internal sealed record Machine(bool CanIsolate, bool NeedsGuest, string Kubernetes)
{
    public static IReadOnlyList<string> Isolation { get; } = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

    public static string Cache { get; } = Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } cache ? cache : $"{Environment.GetEnvironmentVariable("HOME")}/.cache", "fabric");

    /// <summary>Where jobs leave their logs.</summary>
    public static string ResultFolder { get; } = Directory.CreateDirectory(Path.Combine(LabCheckout.Root, "TestResults")).FullName;

    /// <summary>Why so many tests are skipped that a shard's result proves little; null if nothing is missing.</summary>
    public string? Shortcoming => !Environment.IsPrivilegedProcess ? "many tests need root" : Kubernetes.Length == 0 ? "many tests need kube-apiserver" : null;

    public static string Script(string name) => Path.Combine(LabCheckout.Root, "scripts", name);

    public static Task<bool> NeedsGuestAsync(CancellationToken cancellationToken) =>
        ChildProcess.SucceedsAsync([Script("guest.sh"), "--needed"], cancellationToken);

    /// <summary>Installs the tools; null if that fails.</summary>
    /// <param name="withSlowTools">Also those that only tests with the trait Tier=all use.</param>
    public static async Task<Machine?> PrepareAsync(bool withSlowTools, CancellationToken cancellationToken)
    {
        if (!await ChildProcess.SucceedsAsync([Script("install-dependencies.sh"), "build", "nodes", "etcd", "containerd", "bgp", "tests", "lint"], cancellationToken))
            return null;
        var kubernetes = await ChildProcess.CaptureAsync([Script("install-kubernetes.sh")], cancellationToken);
        // Tests ask these scripts for the paths, but can't download anything in their network namespace.
        string[][] tools = [["helm"], ["actionlint"], .. withSlowTools ? [["helm", "3"], ["prometheus"], ["coredns"], ["seaweedfs"], ["minio"]] : Array.Empty<string[]>()];
        foreach (var tool in tools)
        {
            if (kubernetes.ExitCode != 0 || (await ChildProcess.CaptureAsync([Script($"install-{tool[0]}.sh"), .. tool[1..]], cancellationToken)).ExitCode != 0)
                return null;
        }
        var canIsolate = Environment.GetEnvironmentVariable("FABRIC_TEST_ISOLATE") != "0" && Environment.IsPrivilegedProcess
            && await ChildProcess.SucceedsAsync([.. Isolation, "true"], cancellationToken);
        return new Machine(canIsolate, await NeedsGuestAsync(cancellationToken), kubernetes.Output);
    }

    /// <summary>What a shard's result depends on besides the checkout: the versions of the programs that tests run, and variables that change tests.</summary>
    public static async Task<string> DescribeAsync(CancellationToken cancellationToken)
    {
        const string Versions = "dotnet --version; dpkg-query --show openvswitch-switch frr containerd nftables 2>/dev/null";
        string[] variables = ["FABRIC_SEED", "FABRIC_SEEDS", "FABRIC_FIRST_SEED", "FABRIC_SEEDS_UNTIL", "LAB_DATAPATH", "KUBEBUILDER_ASSETS", "NATIVE"];
        var versions = await ChildProcess.CaptureAsync(["sh", "-c", Versions], cancellationToken);
        return string.Join('\n', [versions.Output, .. variables.Select(Environment.GetEnvironmentVariable)]);
    }
}
