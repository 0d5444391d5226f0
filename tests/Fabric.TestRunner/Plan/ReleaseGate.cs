using static Fabric.TestRunner.Jobs;

namespace Fabric.TestRunner;

/// <summary>What <c>make test-release</c> runs: the shards that must be green for a release.</summary>
internal static class ReleaseGate
{
    /// <summary>From a clean clone, with all builds.</summary>
    public static readonly TimeSpan Budget = TimeSpan.FromMinutes(90);

    /// <summary>The longest first, so that all processors have work until the end.</summary>
    private static readonly string[] s_shards =
    [
        "kernel-cluster", "kernel-main-paths", "kernel-features", "kernel-pipeline", "native", "debian-kernel",
        "main-paths", "guides", "install", "agent", "stores", "unit", "web-ui", "upgrade", "packages", "lint", "simulation",
    ];

    /// <summary>Repeats each feature's main path. It shows quickly whether the native compiler has left out needed code.</summary>
    public static Part Native { get; } =
        Selection("native", 10, OnHost(EndToEnd).Where("Shard=native").Needing(Needs.Ui), InGuest(KernelTests).Where("Shard=native"));

    /// <summary>The shards that run selected tests of others, which are too slow for the gate as a whole.</summary>
    public static IReadOnlyList<Part> Selections { get; } =
    [
        Native,
        Selection("main-paths", 20, OnHost(EndToEnd, Shards.UserspaceClasses).Where("(Tier!=all|Tier=release|Datapath=both)&Shard!=native")),
        Selection("kernel-main-paths", 15, InGuest(EndToEnd).Where("Datapath=both").WithKubernetes()),
        Selection("simulation", 20, OnHost(Simulation) with { Tier = Tier.Release }) with { IsBackground = true },
    ];

    /// <summary>Marks the gate's shards, and puts them first.</summary>
    public static IReadOnlyList<Part> MarkIn(IReadOnlyList<Part> shards) =>
    [
        .. s_shards.Select(name => shards.Single(shard => shard.Name == name) with { IsInGate = true }),
        .. shards.Where(shard => !s_shards.Contains(shard.Name)),
    ];

    private static Part Selection(string name, int minutes, params Job[] jobs) => new(name, TimeSpan.FromMinutes(minutes), jobs) { IsSelection = true };
}
