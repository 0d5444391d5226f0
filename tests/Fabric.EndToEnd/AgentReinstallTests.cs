using Fabric.Cluster;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <remarks>The leader waits a lease duration before it shortens a lease. This one leaves a new agent the time to join the Akka cluster first.</remarks>
public sealed class AgentReinstallLab() : EndToEndLab(3, ("remoting-address", ""), ("lease-duration", "30s"));

/// <summary>A node dies while it holds a long lease, and comes back at once with an empty state directory.</summary>
[Trait("Tier", "release")]
public sealed class AgentReinstallTests(AgentReinstallLab lab) : IClassFixture<AgentReinstallLab>
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task A_reinstalled_node_joins_once_its_predecessor_is_unreachable() => lab.TestAsync(async () =>
    {
        await LabWait.UntilAsync(AllLeasesAreLongAsync, "all nodes have long leases", s_deadline);
        var leader = await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);
        var node = lab.Nodes.First(candidate => candidate != leader);
        var before = (await NodeAdmin.MemberAsync(leader, node))!;

        node.Agent!.Kill();
        Directory.Delete(node.Options["state-dir"], recursive: true);
        await node.StartAsync();

        Assert.Contains($"the lease of node {node.Lab.Name} with uid {before.NodeUid} is still valid", node.Log, StringComparison.Ordinal);
        await LabWait.UntilAsync(
            async () => await NodeAdmin.MemberAsync(leader, node) is { State: "up", Agent.Status: "up" } member && member.NodeUid != before.NodeUid,
            "the new agent is a member of the Akka cluster", s_deadline);
    });

    private async Task<bool> AllLeasesAreLongAsync()
    {
        await using var store = ClusterStoreUri.Parse(lab.First.Options["cluster-store"]).Open("default", TimeProvider.System);
        var leases = await store.ReadLeasesAsync(NodeLeaseRecord.Prefix, default);
        return leases.Count(lease => lease.Duration == ReachableAgents.LeaseDuration) == lab.Nodes.Count;
    }
}
