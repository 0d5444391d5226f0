using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed partial class PolicyAgentTests
{
    [SkippableFact]
    public Task New_clients_are_let_in_while_a_firewall_keeps_the_agents_from_each_other() => lab.TestAsync(async () =>
    {
        lab.PutPolicy(Web);
        using var db = await lab.AttachAsync(lab.First, "db-h", "db");
        using var db2 = await lab.AttachAsync(lab.Second, "db-h2", "db");
        using var web = await lab.AttachAsync(lab.Second, "web-h", "web");
        using var web2 = await lab.AttachAsync(lab.First, "web-h2", "web");
        await LabWait.UntilAsync(() => Task.FromResult(web.Pings(db.Address) && web2.Pings(db2.Address)), "the first clients are let in", Long);
        await LabWait.UntilAsync(() => Task.FromResult(lab.Nodes.Count(WatchesPods) == 1), "one agent watches all pods for both", Long);
        foreach (var node in lab.Nodes)
        {
            node.Namespace.Run("nft", "add table ip fabt-cut; add chain ip fabt-cut in { type filter hook input priority 0; }; "
                + "add rule ip fabt-cut in tcp dport 9442 drop; add rule ip fabt-cut in tcp sport 9442 drop");
        }
        try
        {
            using var late = await lab.AttachAsync(lab.Second, "web-h3", "web");
            using var late2 = await lab.AttachAsync(lab.First, "web-h4", "web");
            await LabWait.UntilAsync(() => Task.FromResult(late.Pings(db.Address) && late2.Pings(db2.Address)), "the new clients are let in", Long);
            foreach (var node in lab.Nodes)
            {
                await LabWait.UntilAsync(
                    async () => (await NodeAdmin.StatusAsync(node)).Conditions.Any(c => c.Contains("TCP port 9442 must be open", StringComparison.Ordinal)),
                    $"the status of {node.Lab.Name} says why the agents are apart", Long);
            }
        }
        finally
        {
            foreach (var node in lab.Nodes)
                node.Namespace.Run("nft", "delete", "table", "ip", "fabt-cut");
        }
        // The policy must still exist: without one, no agent watches pods.
        await LabWait.UntilAsync(() => Task.FromResult(lab.Nodes.Count(WatchesPods) == 1), "one agent watches all pods for both again", TimeSpan.FromSeconds(120));
        await lab.DeletePolicyAsync();
    });
}
