using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>Failures that only sockets show, and what it takes for a connection to count as working.</summary>
[Trait("Feature", "diagnosis")]
public sealed class SocketIncidentTests : WorkloadIncidentTestBase
{
    private static readonly string[] s_question = ["deploy/web", "sts/db:5432"];

    public static TheoryData<TrafficOutcome, string, string> Failures => new()
    {
        { TrafficOutcome.Reset, "reset", "are reset before the reply" },
        { TrafficOutcome.Closed, "closed", "closes connections without a reply" },
        { TrafficOutcome.NoReply, "noReply", "its replies don't come in time" },
        { TrafficOutcome.Stalled, "stalled", "Ruled out: network policies; a broken path" },
        { TrafficOutcome.Untracked, "insidePod", "inside its own pod" },
        { TrafficOutcome.NoSourcePort, "sourcePorts", "no source port left" },
    };

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task Each_failure_of_a_socket_is_reported(TrafficOutcome outcome, string cause, string phrase)
    {
        Reply();
        PassMinutes(1);
        Record(outcome, 3, Flow);

        Assert.StartsWith($"fails, {cause} ", await DiagnoseAsync(), StringComparison.Ordinal);
        Assert.Contains(phrase, (await AskAsync(s_question)).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_a_reply_ends_a_failure_that_comes_after_the_handshake()
    {
        PassMinutes(1);
        Record(TrafficOutcome.Stalled, 1, Flow);
        Write(NodeA, [Flows.Record(Flow, 0, NodeA.Name, Clock.Now) with { Tcp = new TcpStatistics { LargeStalls = 1 } }]);
        PassMinutes(1);
        Record(TrafficOutcome.Established, 3, Flow);
        Assert.StartsWith("partly, mtu ", await DiagnoseAsync(), StringComparison.Ordinal);

        Reply();
        Assert.StartsWith("works, mtu ", await DiagnoseAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(1, 30, false)]
    [InlineData(1, null, true)]
    [InlineData(2, 30, true)]
    public async Task A_single_reset_ends_with_a_later_connection_that_does_not_fail(int resets, int? secondsToNext, bool isOngoing)
    {
        PassMinutes(1);
        Record(TrafficOutcome.Reset, resets, Flow);
        // The reset connections' own handshakes are read later.
        Clock.Pass(TimeSpan.FromSeconds(1));
        Record(TrafficOutcome.Established, resets, Flow);
        if (secondsToNext is { } seconds)
        {
            Clock.Pass(TimeSpan.FromSeconds(seconds));
            Record(TrafficOutcome.Established, 1, Flow);
        }
        PassMinutes(1);
        Write(NodeA, []);

        Assert.EndsWith($", reset 02:01-{(isOngoing ? "" : "02:01")} {resets}", await DiagnoseAsync(), StringComparison.Ordinal);
        Assert.Equal(isOngoing ? 1 : 0, (await AskAsync()).ExitCode);
    }

    [Fact]
    public async Task Failures_that_come_and_go_end_only_when_the_next_one_is_overdue()
    {
        PassMinutes(1);
        Call(30, call => call % 6 == 0 ? TrafficOutcome.Refused : TrafficOutcome.Established);
        Assert.StartsWith("partly, refused ", await DiagnoseAsync(), StringComparison.Ordinal);

        Call(40, _ => TrafficOutcome.Established);
        Assert.StartsWith("works, refused ", await DiagnoseAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 3, "nothing has been observed for 3 min")]
    [InlineData(20, 1, "no attempt has been recorded since")]
    public async Task An_old_success_or_a_steady_client_that_went_silent_is_no_proof(int calls, int minutes, string doubt)
    {
        Call(calls, _ => TrafficOutcome.Established);
        Assert.Equal("works", await DiagnoseAsync());

        PassMinutes(minutes);
        Write(NodeA, []);

        Assert.Equal("allowed", await DiagnoseAsync());
        Assert.Contains(doubt, (await AskAsync(s_question)).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_open_connection_that_gets_replies_works_and_one_that_never_does_may_not()
    {
        Record(TrafficOutcome.Established, 1, Flow);
        Write(NodeA, [Flows.Record(Flow, 0, NodeA.Name, Clock.Now) with { Tcp = new TcpStatistics { Silent = 1 } }]);
        Assert.Equal("allowed", await DiagnoseAsync());

        PassMinutes(10);
        Reply();
        Assert.Equal("works", await DiagnoseAsync());
    }

    [Theory]
    [InlineData(NetworkErrorKind.AcceptQueueFull, "the accept queue of shop/db on tcp/5432 is full")]
    [InlineData(NetworkErrorKind.NotReading, "shop/db does not read its requests")]
    public async Task The_servers_errors_explain_a_missing_reply(NetworkErrorKind kind, string reason)
    {
        PassMinutes(1);
        Record(TrafficOutcome.NoReply, 3, Flow);
        await RecordAsync(NodeB, EvidenceRecorded.Empty with { Errors = [new(kind, Flow.Target.Address, Clock.Now, Clock.Now, 1) { Port = 5432 }] });

        Assert.Contains(reason, (await AskAsync(s_question)).Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 0, "a pod of shop/db that is terminating")]
    [InlineData(false, 0, "was killed for lack of memory")]
    [InlineData(false, 10, "shop/db refuses connections")]
    public async Task The_pods_status_explains_only_a_failure_of_the_same_time(bool isTerminating, int minutesLater, string reason)
    {
        var exit = new ContainerExit(Clock.Now, "main", ContainerExit.OutOfMemory, 137);
        await RecordPodAsync(pod => isTerminating ? pod with { IsTerminating = true } : pod with { Restarts = 1, LastExit = exit });
        PassMinutes(minutesLater);
        Record(TrafficOutcome.Refused, 3, Flow);

        Assert.Contains(reason, (await AskAsync(s_question)).Stdout.Split('\n')[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failure_is_not_said_to_precede_the_termination_that_causes_it()
    {
        Record(TrafficOutcome.Refused, 3, Flow);
        Clock.Pass(TimeSpan.FromSeconds(1));
        await RecordPodAsync(pod => pod with { IsTerminating = true });

        Assert.Matches(@"the node learned at \S+( \S+)? that shop/db-0 was terminating", (await AskAsync(s_question)).Stdout);
    }

    [Fact]
    public async Task A_surveys_headline_says_that_the_failed_connections_are_DNS_queries()
    {
        await LockAsync();
        PassMinutes(1);
        RecordDenied(Flow with { Protocol = PortRange.Udp, Port = 53 });

        Assert.StartsWith("✗ DNS queries in namespace shop fail since", (await AskAsync()).Stdout, StringComparison.Ordinal);
    }

    /// <summary>One attempt a second, through one writer, as in an agent.</summary>
    private void Call(int times, Func<int, TrafficOutcome> outcomeOf)
    {
        Write(NodeB, []);
        using var writer = OpenRecords(NodeA);
        for (var call = 0; call < times; call++)
        {
            Clock.Pass(TimeSpan.FromSeconds(1));
            var outcomes = TrafficOutcomes.Of(outcomeOf(call), new OutcomeCount(1, Clock.Now, Clock.Now));
            writer.Write([Flows.Record(Flow, 1, NodeA.Name, Clock.Now) with { Outcomes = outcomes }], [], Clock.Now);
        }
    }

    private void Reply() => Write(NodeA,
        [Flows.Record(Flow, 0, NodeA.Name, Clock.Now) with { Tcp = new TcpStatistics { Replies = new OutcomeCount(1, Clock.Now, Clock.Now) } }]);
}
