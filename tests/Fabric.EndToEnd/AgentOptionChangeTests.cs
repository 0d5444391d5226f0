using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class OptionChangeLab() : EndToEndLab(2, ("health-address", "127.0.0.1:9440"));

[Trait("Tier", "all")]
public sealed class AgentOptionChangeTests(OptionChangeLab lab) : IClassFixture<OptionChangeLab>
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Another_overlay_stops_the_rollout_until_it_is_confirmed() => lab.TestAsync(async () =>
    {
        const string Changes = "overlay=geneve,vni=7";
        var (first, second) = (lab.First, lab.Second);
        using var here = await first.AddPodAsync();
        using var there = await second.AddPodAsync();
        LabWait.Until(() => here.Pings(there.Address), "the pods reach each other");

        foreach (var node in lab.Nodes)
            (node.Options["overlay"], node.Options["vni"]) = ("geneve", "7");
        Assert.Contains($"--confirm-change {Changes}", Assert.Throws<LabException>(() => first.DryRun()).Message, StringComparison.Ordinal);
        await first.CrashAndRestartAsync();
        Assert.Matches($"--confirm-change {Changes}.*\n503", Probe(first));
        using var late = await first.AddPodAsync();
        LabWait.Until(() => late.Pings(there.Address), "a new pod reaches the other node through the previous overlay");

        // The second node misses the confirmed rollout, and follows the cluster afterwards.
        second.Agent!.Kill();
        first.Options["confirm-change"] = Changes;
        first.DryRun();
        await first.CrashAndRestartAsync();
        await NodeAdmin.WaitForStateAsync(first, second, "unreachable");
        second.Launch();
        LabWait.Until(() => here.Pings(there.Address), "the pods reach each other through the new overlay", s_timeout);

        first.Options.Remove("confirm-change");
        await first.CrashAndRestartAsync();
        foreach (var node in lab.Nodes)
        {
            LabWait.Until(() => Probe(node) == "ready\n200", "the agent is ready", s_timeout);
            Assert.Equal("geneve", (await NodeAdmin.StatusAsync(node)).Bridge!.Overlay);
        }
    });

    [SkippableFact]
    public Task A_new_store_that_does_not_answer_stops_the_rollout() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        var store = node.Options["cluster-store"];
        node.Options["cluster-store"] = "etcd://127.0.0.1:1";
        await node.CrashAndRestartAsync();
        Assert.Matches("has not answered yet.*\n503", Probe(node));

        node.Options["cluster-store"] = store;
        await node.CrashAndRestartAsync();
        Assert.DoesNotContain("cluster-store", Probe(node), StringComparison.Ordinal);
    });

    private static string Probe(EndToEndNode node) =>
        node.Namespace.Run("curl", "--silent", "--noproxy", "*", "--write-out", "%{http_code}", "http://127.0.0.1:9440/readyz").Trim();
}
