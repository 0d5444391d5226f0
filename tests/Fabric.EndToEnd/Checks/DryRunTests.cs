using System.Text.Json;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

public sealed class DryRunLab() : EndToEndLab(1, ("cluster-cidr", "10.244.0.0/16,fd00:244::/48"));

/// <summary><c>fabric-node dry-run</c> on the journals of real agents.</summary>
public sealed class DryRunTests(DryRunLab lab) : IClassFixture<DryRunLab>
{
    [SkippableFact]
    [Trait("Shard", "native")]
    [Trait("Tier", "release")]
    public Task The_running_version_would_change_nothing() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync(ipv6: true);

        var report = Run(lab.First);

        Assert.Equal((report.From, lab.First.Flows().Length), (report.To, report.Flows));
        Assert.Empty(report.Added.Concat(report.Removed));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task It_lists_the_very_flows_that_an_upgrade_then_changes() => lab.TestAsync(async () =>
    {
        Skip.If(Shipped.ReleasedAgent is null, "make test-all builds the earlier agent");
        using var node = lab.NewNode();
        (node.Program, node.Options["cluster-store"]) = (Shipped.ReleasedAgent, $"sqlite:{node.Ovs.Folder}/cluster.db");
        await node.StartAsync();
        using var client = await node.AddPodAsync(ipv6: true);
        using var server = await node.AddPodAsync(ipv6: true);
        var before = node.Flows();

        var report = Run(node);
        node.Program = null;
        await node.CrashAndRestartAsync();

        var after = node.Flows();
        Assert.NotEmpty(report.Removed);
        Assert.Equal((before.Except(after).Count(), after.Except(before).Count()), (report.Removed.Length, report.Added.Length));
        Assert.True(report.Connections > 0);
        Assert.DoesNotContain(report.Verdicts, verdict => verdict.IsNewlyBlocked);
    });

    private static DryRunReport Run(EndToEndNode node) => JsonSerializer.Deserialize(
        LabCommand.Run(Shipped.Agent, ["dry-run"], new Dictionary<string, string> { ["FABRIC_STATE_DIR"] = node.Options["state-dir"] }), CheckJson.Default.DryRunReport)!;
}
