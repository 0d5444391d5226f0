using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What becomes of isolated pods' connections when Open vSwitch restarts, or the node gets another address.</summary>
public sealed partial class PolicyAgentTests
{
    /// <summary>Linux gives clients such ports, and gRPC its servers.</summary>
    private const int HighPort = 50051;

    [SkippableFact]
    public Task A_restart_of_ovs_vswitchd_lets_no_forbidden_packet_through_and_an_allowed_connection_goes_on() => lab.TestAsync(async () =>
    {
        lab.PutPolicy(Web);
        try
        {
            using var db = new PolicyPodProbe("db", await lab.AttachAsync(lab.First, "db-f", "db"));
            using var web = new PolicyPodProbe("web", await lab.AttachAsync(lab.Second, "web-f", "web"));
            using var other = await lab.AttachAsync(lab.Second, "other-f", "other");
            using var here = await lab.AttachAsync(lab.First, "other-g", "other");
            await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings(db.Pod.Address) && !other.Pings(db.Pod.Address)), "the policy is applied", Long);
            db.Serve(HighPort);
            web.Serve(HighPort);
            using var connection = await web.ConnectAsync(db, 80);
            using var high = await web.ConnectAsync(db, HighPort);
            // Here the isolated pod is the client.
            using var back = await db.ConnectAsync(web, HighPort);
            using var far = new ForbiddenPing(other, db.Pod.Address);
            using var near = new ForbiddenPing(here, db.Pod.Address);
            lab.First.Ovs.StopVswitchd();
            lab.First.Ovs.StartVswitchd();
            await GoesOnAsync();
            // Without the agent, Open vSwitch is up for a while and has no flows.
            Assert.Equal(0, lab.First.Agent!.Terminate());
            lab.First.Ovs.KillVswitchd();
            lab.First.Ovs.StartVswitchd();
            await lab.First.StartAsync();
            await GoesOnAsync();
            await far.MustHaveGotNothingAsync();
            await near.MustHaveGotNothingAsync();

            // A byte that is lost would be sent again only seconds later.
            async Task GoesOnAsync()
            {
                await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings(db.Pod.Address)), "the flows are back", Long);
                foreach (var open in new[] { connection, high, back })
                    Assert.True(await PolicyPodProbe.EchoesAsync(open, Long));
            }
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }
    });

    [SkippableFact]
    public Task An_isolated_pod_reaches_its_node_at_addresses_that_come_later_and_nothing_behind_it() => lab.TestAsync(async () =>
    {
        lab.PutEgressPolicy("");
        try
        {
            const string Later = "198.51.100.77";
            using var client = await lab.AttachAsync(lab.First, "client-h", "client");
            await LabWait.UntilAsync(() => Task.FromResult(!client.Pings(lab.Second.Lab.Address.ToString())), "the policy is applied", Long);
            lab.First.Namespace.Ip("address", "add", $"{Later}/32", "dev", "lo");
            await LabWait.UntilAsync(() => Task.FromResult(client.Pings(Later)), "the new address is the node's", Long);
            Assert.False(client.Pings(lab.Second.Lab.Address.ToString()));
            lab.First.Namespace.Ip("address", "delete", $"{Later}/32", "dev", "lo");
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }
    });
}
