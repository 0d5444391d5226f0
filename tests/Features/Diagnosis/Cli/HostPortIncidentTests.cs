using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>When <c>fabric why</c> blames a denial on a node for unanswered connections to that node's address.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class HostPortIncidentTests : RecordedIncidentTestBase
{
    [Theory]
    [InlineData(true, "policy")]
    [InlineData(false, "noAnswer")]
    public async Task A_denial_behind_a_host_port_is_the_cause_only_if_it_began_with_the_failures(bool isSimultaneous, string cause)
    {
        var denied = CallHostPort();
        Attempt(TrafficOutcome.Unanswered, NodeA);
        RecordDenial(denied, Clock.Now.AddSeconds(isSimultaneous ? 0 : -50));

        Assert.Equal($"fails, {cause} 02:01- 3", await DiagnoseAsync("deploy/web", $"{NodeB.Vtep}:8126"));
    }

    [Fact]
    public async Task A_denial_behind_a_host_port_is_found_between_addresses_outside_the_underlay()
    {
        var denied = Flow with { Source = new TrafficEnd(IpAddress.Parse("198.51.100.1"), TrafficEndKind.Node, NodeA.Name), Ingress = Flows.Denial };
        Flow = Flow with { Target = new TrafficEnd(IpAddress.Parse("198.51.100.2"), TrafficEndKind.Node, NodeB.Name), Port = 8126 };
        Attempt(TrafficOutcome.Unanswered, NodeA);
        RecordDenial(denied, Clock.Now);

        Assert.Equal("fails, policy 02:01- 3", await DiagnoseAsync("deploy/web", "198.51.100.2:8126"));
    }

    [Fact]
    public async Task A_denied_connection_to_a_pod_is_not_blamed_for_a_silent_port_of_its_node()
    {
        var direct = Flow;
        Attempt(TrafficOutcome.Unanswered, NodeA);
        Flow = Flow with { Target = new TrafficEnd(NodeB.Vtep, TrafficEndKind.Node, NodeB.Name), Port = 8126 };
        Attempt(TimeSpan.Zero, TrafficOutcome.Unanswered, NodeA);
        RecordDenial(direct with { Ingress = Flows.Denial }, Clock.Now);

        Assert.Equal("fails, noAnswer 02:01- 3", await DiagnoseAsync("deploy/web", $"{NodeB.Vtep}:8126"));
    }

    /// <remarks>Just before the recovery, a SYN is denied whose retransmission succeeds.</remarks>
    [Theory]
    [InlineData(-1, "policy")]
    [InlineData(60, "noAnswer")]
    public async Task Denials_may_continue_until_the_recovery_but_not_beyond(int secondsAfterRecovery, string cause)
    {
        var denied = CallHostPort();
        Attempt(TrafficOutcome.Unanswered, NodeA);
        RecordDenial(denied, Clock.Now);
        Attempt(TrafficOutcome.Established, NodeA);
        var recovery = Clock.Now;
        Attempt(TrafficOutcome.Established, NodeA);
        RecordDenial(denied, recovery.AddSeconds(secondsAfterRecovery));

        Assert.Equal($"works, {cause} 02:01-02:02 3", await DiagnoseAsync("deploy/web", $"{NodeB.Vtep}:8126"));
    }

    [Fact]
    public async Task Each_of_two_outages_is_matched_with_its_own_denials()
    {
        var denied = CallHostPort();
        for (var outage = 0; outage < 2; outage++)
        {
            Attempt(TimeSpan.FromMinutes(10), TrafficOutcome.Unanswered, NodeA);
            RecordDenial(denied, Clock.Now);
            Attempt(TrafficOutcome.Established, NodeA);
        }

        Assert.Equal("works, policy 02:21-02:22 3, policy 02:10-02:11 3", await DiagnoseAsync("deploy/web", $"{NodeB.Vtep}:8126"));
    }

    /// <returns>The flow that the second node records if it denies the connection.</returns>
    private TrafficFlow CallHostPort()
    {
        var denied = Flow with { Source = new TrafficEnd(NodeA.Vtep, TrafficEndKind.Node, NodeA.Name), Ingress = Flows.Denial };
        Flow = Flow with { Target = new TrafficEnd(NodeB.Vtep, TrafficEndKind.Node, NodeB.Name), Port = 8126 };
        return denied;
    }

    private void RecordDenial(TrafficFlow denied, DateTimeOffset at)
    {
        using var writer = OpenRecords(NodeB);
        writer.Write([Flows.Record(denied, 3, NodeB.Name, at)], [], Clock.Now.AddSeconds(5));
    }
}
