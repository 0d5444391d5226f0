using System.Text.Json;

namespace Fabric.Bench;

/// <summary>What an agent holds in memory with 1,000 peers in the mesh and 250 pods of its own.</summary>
/// <remarks>The peers are leases in the store, as their agents would write them; the agent under test gives them their CIDRs.</remarks>
internal static class MemoryBenchmark
{
    private static readonly int Peers = Scale.Of(1_000, 20);
    private static readonly int Pods = Scale.Of(250, 5);
    private const double Mebi = 1024 * 1024;
    private static readonly TimeSpan MeshWithin = TimeSpan.FromMinutes(5);

    /// <summary>The agent has given back by then what only its start has needed.</summary>
    private static readonly TimeSpan Settled = Scale.Seconds(20);

    public static async Task RunAsync(Results results)
    {
        using var pods = new PodNamespaces();
        using var fabric = new FabricNode();
        fabric.StartAgent();
        Row("agent resident memory, empty node, at its start");
        await Task.Delay(Settled);
        Row($"  {Settled.TotalSeconds} s later", goal: 90);
        // An agent takes peers for dead that it has not heard of for some seconds, and these have no agents.
        fabric.KillAgent();
        fabric.StartAgent();
        var settled = Task.Delay(Settled);
        await new MadeUpPeers(Peers).WriteAsync(fabric.ClusterFile, generation: 0);
        var waited = TimeProvider.System.GetTimestamp();
        while (PeersOf(fabric) is var there && there < Peers)
        {
            fabric.ThrowIfAgentEnded();
            if (TimeProvider.System.GetElapsedTime(waited) > MeshWithin)
                throw new InvalidOperationException($"after {MeshWithin.TotalSeconds:0} s the mesh has {there} of {Peers} peers");
            await Task.Delay(1000);
        }
        Results.Progress($"{Peers:n0} peers after {TimeProvider.System.GetElapsedTime(waited).TotalSeconds:0.0} s");
        Row($"  with {Peers:n0} peers");
        for (var i = 0; i < Pods; i++)
            fabric.Cni.Add($"pod{i}", pods.Take());
        await settled;
        Row($"  with {Peers:n0} peers and {Pods} pods", goal: 160);
        results.Add(new ResultRow("    not in mapped files", "MiB", fabric.Agent.AnonymousBytes / Mebi, null, null, "", null));
        results.Add(new ResultRow("  the most that it ever was", "MiB", fabric.Agent.PeakResidentBytes / Mebi, null, null, "", null));

        void Row(string measure, double? goal = null) =>
            results.Add(new ResultRow(measure, "MiB", fabric.Agent.ResidentBytes / Mebi, null, null, "", goal));
    }

    private static int PeersOf(FabricNode fabric)
    {
        var output = Path.Combine(fabric.Calls("mesh"), "out");
        var (exitCode, _) = ChildProcess.Run(Binaries.Cli, new Dictionary<string, string> { ["HOME"] = "/root" }, "/dev/null", output,
            "--admin-socket", fabric.AdminSocket, "mesh", "--output", "json");
        if (exitCode != 0)
            throw new InvalidOperationException($"fabric mesh ended with {exitCode}");
        using var mesh = JsonDocument.Parse(File.ReadAllText(output));
        return mesh.RootElement.GetProperty("peers").GetArrayLength();
    }
}
