using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>Answers in the first seconds after a Service's endpoints or ports have changed.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class ServiceChangeTests : WorkloadIncidentTestBase
{
    private const ushort WrongPort = 8000;

    private static readonly string[] s_viaService = ["deploy/web", "svc/db"];

    [Theory]
    [InlineData(0, "svc/db")]
    [InlineData(0, "sts/db")]
    [InlineData(0, null)]
    [InlineData(30, "svc/db")]
    public async Task The_proxys_refusal_of_a_retransmitted_SYN_is_not_blamed_on_the_pod(int secondsLater, string? target)
    {
        await LoseEndpointAsync();
        Clock.Pass(TimeSpan.FromSeconds(secondsLater));
        Record(TrafficOutcome.Refused, 1, Flow);
        Clock.Pass(TimeSpan.FromSeconds(5));
        Record(TrafficOutcome.Refused, 1, Flow with { Target = Flows.External("10.96.0.9"), Port = 80, Service = Flows.Service });

        var answer = await DiagnoseAsync(target is null ? ["deploy/web"] : ["deploy/web", target]);

        Assert.Contains("brokenPath", answer, StringComparison.Ordinal);
        Assert.DoesNotContain("refused", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_keeps_dialling_a_withdrawn_endpoint_is_refused_by_the_pod()
    {
        await LoseEndpointAsync();
        for (var minute = 0; minute < 4; minute++)
        {
            Record(TrafficOutcome.Refused, 1, Flow);
            PassMinutes(1);
        }

        Assert.Contains("refused 02:01- 4", await DiagnoseAsync(s_viaService), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_target_port_fails_all_connections_before_each_client_has_tried_each_endpoint()
    {
        await BreakTargetPortAsync();

        Assert.Equal("fails, wrongPort 02:02- 1", await DiagnoseAsync(s_viaService));
        Assert.DoesNotContain("It affects only", (await AskAsync(s_viaService)).Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain("It affects only", (await AskAsync()).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_target_port_on_which_another_endpoint_listens_fails_only_some_connections()
    {
        var otherPair = await BreakTargetPortAsync();
        Record(TrafficOutcome.Established, 1, otherPair with { Port = WrongPort });

        Assert.Equal("partly, wrongPort 02:02- 1", await DiagnoseAsync(s_viaService));
    }

    /// <summary>The server's node becomes unreachable. Its endpoint is withdrawn just after an attempt.</summary>
    private async Task LoseEndpointAsync()
    {
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        PassMinutes(1);
        var silence = new NodeFault(FaultKind.Underlay, Clock.Now, "No reply", NodeB.Name);
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Faults = [silence] });
        for (var attempt = 0; attempt < 10; attempt++)
        {
            Clock.Pass(TimeSpan.FromSeconds(5));
            Record(TrafficOutcome.Unanswered, 1, Flow with { Service = Flows.Service });
        }
        await RecordServiceAsync(DbService, new EndpointRecord(Flow.Target.Address, EndpointState.Unready));
    }

    /// <summary>Two clients use two endpoints. After the change, only one client tries one endpoint.</summary>
    /// <returns>The other client's flow to the other endpoint.</returns>
    private async Task<TrafficFlow> BreakTargetPortAsync()
    {
        var (secondClient, other) = (await StartAsync(NodeA, Successor), await StartAsync(NodeB, "db-1"));
        await RecordServiceAsync(DbService, Ready(Flow.Target), Ready(other));
        PassMinutes(1);
        var otherPair = Flow with { Source = secondClient, Target = other, Service = Flows.Service };
        Record(TrafficOutcome.Established, 3, Flow with { Service = Flows.Service }, otherPair);
        PassMinutes(1);
        var slice = new SliceRecord("shop", "db-1", "db", [new PortRecord("", PortRange.Tcp, WrongPort)], [Ready(Flow.Target), Ready(other)]);
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Slices = [slice] });
        Clock.Pass(TimeSpan.FromSeconds(2));
        Record(TrafficOutcome.Refused, 1, Flow with { Port = WrongPort, Service = Flows.Service });
        await RecordAsync(NodeB, EvidenceRecorded.Empty with { Scans = [new ListenerScan(Clock.Now, Flow.Target.Address, [new(5432, ListenerScope.All)])] });
        return otherPair;
    }
}
