using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>A failure keeps its date and its cause when its pods are replaced.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class ReplacedPodTests : WorkloadIncidentTestBase
{
    private const string Cause = "helm created NetworkPolicy shop/lock";

    [Fact]
    public async Task A_denial_outlasts_a_scale_of_the_client_to_zero()
    {
        await BreakAsync();
        await ReplaceClientAsync();
        RecordDenied(Flow);

        Assert.Equal(("fails, policy 02:05- 6", "fails, policy 02:05- 6"), (await DiagnoseAsync(), await DiagnoseAsync("deploy/web")));
        var text = (await AskAsync("deploy/web", "sts/db")).Stdout;
        Assert.Contains(Cause, text, StringComparison.Ordinal);
        Assert.DoesNotContain("denied since pod", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_denial_outlasts_a_scale_of_the_server_to_zero()
    {
        await BreakAsync();
        PassMinutes(1);
        await NodeB.DetachAsync("shop/db-0");
        PassMinutes(10);
        Flow = Flow with { Target = await StartAsync(NodeB, "db-0") };
        PassMinutes(1);
        RecordDenied(Flow);

        Assert.Equal("fails, policy 02:05- 6, noPod 02:07-02:17 0", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_refusal_outlasts_a_scale_to_zero()
    {
        PassMinutes(5);
        Record(TrafficOutcome.Refused, 3, Flow);
        await ReplaceClientAsync();
        Record(TrafficOutcome.Refused, 3, Flow);

        Assert.Equal("fails, refused 02:05- 6", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_denial_that_was_repaired_before_the_pod_ended_is_another_incident()
    {
        await BreakAsync();
        await NodeB.ChangePoliciesAsync(new PoliciesChanged($"{Lock} changed", [], [], [], [], [], ["shop/db-0"]));
        PassMinutes(1);
        await NodeA.DetachAsync($"shop/{Client}");
        await SelectAsync("db-0", $"{Lock} changed");
        PassMinutes(1);
        await StartAsync(NodeA, Successor);

        Assert.Equal("fails, policy 02:08- 0, policy 02:05-02:06 3", await DiagnoseAsync("deploy/web", "sts/db:5432"));
    }

    [Theory]
    [InlineData(false, "02:05:00")]
    [InlineData(true, "02:16:00")]
    public async Task The_targets_node_dates_a_denial_whose_first_client_was_on_a_deleted_node(bool hadRecovered, string since)
    {
        await NodeA.DetachAsync($"shop/{Client}");
        PassMinutes(5);
        await LockAsync();
        PassMinutes(1);
        var lost = Flow with { Source = Flows.Pod("web-7d9f8c6b54-q9w7r", "10.244.3.11", new("node-c")), Ingress = Flows.Denial };
        Write(NodeB, [Flows.Record(lost, 3, NodeB.Name, Clock.Now)]);
        PassMinutes(1);
        var established = TrafficOutcomes.Of(TrafficOutcome.Established, new OutcomeCount(3, Clock.Now, Clock.Now));
        if (hadRecovered)
            Write(NodeB, [Flows.Record(lost with { Ingress = null }, 3, NodeB.Name, Clock.Now) with { Outcomes = established }]);
        PassMinutes(9);
        RecordDenied(Flow with { Source = await StartAsync(NodeA, Successor) });

        Assert.Matches($"^✗ .* since .*{since}: .*\n\n.*{Cause}", (await AskAsync("deploy/web", "sts/db")).Stdout);
    }

    [Fact]
    public async Task A_policy_that_allowed_the_former_pod_is_not_the_change_that_broke_the_new_one()
    {
        await LockAsync("db-0", Allow("tcp/5432", "web"), SamplePolicies.Set("web", $"{Flow.Source.Address}/32"));
        PassMinutes(5);
        Record(TrafficOutcome.Established, 3, Flow);
        await ReplaceClientAsync();
        RecordDenied(Flow);

        var text = (await AskAsync("deploy/web", "sts/db")).Stdout;

        Assert.Matches($"^✗ .* since .*02:16:00: .*\n\n  It has been denied since pod shop/{Successor} started", text);
    }

    private async Task BreakAsync()
    {
        Record(TrafficOutcome.Established, 3, Flow);
        PassMinutes(5);
        await LockAsync();
        PassMinutes(1);
        RecordDenied(Flow);
    }

    private async Task ReplaceClientAsync()
    {
        PassMinutes(1);
        await NodeA.DetachAsync($"shop/{Client}");
        PassMinutes(10);
        Flow = Flow with { Source = await StartAsync(NodeA, Successor) };
        PassMinutes(1);
    }
}
