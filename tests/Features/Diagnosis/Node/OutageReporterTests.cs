using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;

namespace Fabric.Node.Tests;

/// <summary>The Events of workloads whose connections fail.</summary>
[Trait("Feature", "diagnosis")]
public sealed class OutageReporterTests
{
    private static readonly TrafficFlow s_flow = Flows.Direct with { Service = Flows.Service };

    [Fact]
    public void An_outage_gets_one_warning_within_a_minute_and_one_Event_at_its_end() => Run(agents: 3, async rig =>
    {
        await rig.CallAsync(60, TrafficOutcome.Established);
        await rig.CallAsync(50, TrafficOutcome.Refused);
        var warning = Assert.Single(await rig.ListAsync());
        Assert.Equal(("Warning", "StatefulSet", "web", "uid-web"),
            (warning.Type, warning.InvolvedObject.Kind, warning.InvolvedObject.Name, warning.InvolvedObject.Uid));
        Assert.Equal("it fails. Details: kubectl fabric why statefulset/web svc/db -n shop --proto tcp --port 80", warning.Message);

        await rig.CallAsync(3600, TrafficOutcome.Refused);
        await rig.CallAsync(60, TrafficOutcome.Established);
        Assert.Equal(["ConnectionsFailing 1", "ConnectionsRestored 1"], await rig.CountsAsync());

        await rig.CallAsync(60, TrafficOutcome.Unanswered);
        Assert.Equal(["ConnectionsFailing 2", "ConnectionsRestored 1"], await rig.CountsAsync());
    });

    [Fact]
    public void Another_agent_does_not_end_an_outage_because_its_own_destination_works_again() => Run(agents: 2, async rig =>
    {
        var other = s_flow with { Service = Flows.Service with { Name = "shop/cache" } };
        rig.FlowsOf = agent => agent == 0 ? [s_flow] : [other];
        await rig.CallAsync(20, TrafficOutcome.Established);
        rig.IsHealthy = agent => agent == 1;
        await rig.CallAsync(60, TrafficOutcome.Refused);
        rig.IsHealthy = _ => false;
        await rig.CallAsync(60, TrafficOutcome.Refused);
        (rig.IsHealthy, rig.WorkingTarget) = (agent => agent == 1, "svc/cache");
        await rig.CallAsync(600, TrafficOutcome.Refused);

        Assert.Equal(["ConnectionsFailing 1"], await rig.CountsAsync());
    });

    [Fact]
    public void The_failures_of_a_rollout_and_a_small_share_raise_nothing() => Run(agents: 1, async rig =>
    {
        await rig.CallAsync(60, TrafficOutcome.Established);
        await rig.CallAsync(10, TrafficOutcome.Refused);
        await rig.CallAsync(60, TrafficOutcome.Established);
        await rig.CallAsync(600, TrafficOutcome.Refused, successes: 200);

        Assert.Equal((0, 0), ((await rig.ListAsync()).Count, rig.Questions.Count));
    });

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void What_a_new_pod_never_reached_counts_only_if_its_predecessor_did(bool hasWorked, int events) => Run(agents: 1, async rig =>
    {
        rig.HasWorkedElsewhere = hasWorked;
        await rig.CallAsync(110, TrafficOutcome.Unanswered);

        Assert.Equal((events, 1), ((await rig.ListAsync()).Count, rig.Questions.Count));
    });

    [Fact]
    public void The_death_of_a_node_gives_a_bounded_number_of_Events() => Run(agents: 1, async rig =>
    {
        rig.FlowsOf = _ => [.. Enumerable.Range(0, 200).Select(n => s_flow with { Source = Flows.Pod($"app{n}-0", $"10.244.1.{n}", Flows.A) })];
        await rig.CallAsync(20, TrafficOutcome.Established);
        await rig.CallAsync(500, TrafficOutcome.Unanswered);

        Assert.Equal(OutageReporter.MaxWarnings, (await rig.ListAsync()).Count);
    });

    [Fact]
    public void The_question_is_a_teams_and_does_not_name_another_namespaces_Service() => Run(agents: 1, async rig =>
    {
        rig.FlowsOf = _ =>
            [s_flow with { Service = Flows.Service with { Name = "bank/secret" }, Target = Flows.Pod("vault-0", "10.244.2.7", Flows.B, "bank") }];
        await rig.CallAsync(20, TrafficOutcome.Established);
        await rig.CallAsync(50, TrafficOutcome.Refused);

        Assert.Equal(("shop", "10.96.0.9"), (rig.Questions[0].Team.Namespace, rig.Questions[0].Question.Target));
        Assert.DoesNotContain("secret", Assert.Single(await rig.ListAsync()).Message, StringComparison.Ordinal);
    });

    private static void Run(int agents, Func<Rig, Task> test) => SimulatedLoop.Run(async time =>
    {
        var rig = new Rig(time, agents);
        await rig.Observed.Api.CreateAsync(NamespaceObject.Resource, new NamespaceObject(new ObjectMeta("shop")), default);
        using var ending = new CancellationTokenSource();
        var running = Task.WhenAll(rig.Reporters.Select(reporter => reporter.RunAsync(ending.Token)));
        await test(rig);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }, limit: TimeSpan.FromHours(2));

    private sealed class Rig(TimeProvider time, int agents)
    {
        private const int BatchSeconds = 10;

        private bool _isFailing;

        public ObservedApi Observed { get; } = new(time);

        public List<TeamQuestion> Questions { get; } = [];

        public Func<int, TrafficFlow[]> FlowsOf { get; set; } = _ => [s_flow];

        /// <summary>The agents whose pods succeed in any case.</summary>
        public Func<int, bool> IsHealthy { get; set; } = _ => false;

        public string? WorkingTarget { get; set; }

        public bool HasWorkedElsewhere { get; set; }

        public OutageReporter[] Reporters => field ??= [.. Enumerable.Range(0, agents).Select(n => new OutageReporter(
            new OutageEvents(Observed.Api, new NodeName($"n{n}"), time), AskAsync, FindPod, () => agents, new Random(n).NextDouble, showsNamespaces: true,
            new WorkQueues(time), Observed.Log<OutageReporter>()))];

        /// <summary>One attempt a second, on every node.</summary>
        public async Task CallAsync(int seconds, TrafficOutcome outcome, int successes = 0)
        {
            _isFailing = outcome != TrafficOutcome.Established;
            for (var batch = 0; batch < seconds / BatchSeconds; batch++)
            {
                var first = time.GetUtcNow();
                await Task.Delay(TimeSpan.FromSeconds(BatchSeconds), time);
                var attempts = new OutcomeCount(BatchSeconds, first, time.GetUtcNow().AddSeconds(-1));
                var outcomes = TrafficOutcomes.Of(outcome, attempts)
                    .Plus(successes == 0 ? default : TrafficOutcomes.Of(TrafficOutcome.Established, attempts with { Count = successes }));
                foreach (var (agent, reporter) in Reporters.Index())
                {
                    var seen = IsHealthy(agent) ? TrafficOutcomes.Of(TrafficOutcome.Established, attempts) : outcomes;
                    reporter.Add([.. FlowsOf(agent).Select(flow => Flows.Record(flow, BatchSeconds, at: first) with { Outcomes = seen })], []);
                }
            }
        }

        public async Task<List<EventObject>> ListAsync() =>
            await Observed.Api.ListAllAsync(EventObject.Resource, new ObjectQuery("shop"), 500, default).ToListAsync();

        public async Task<IEnumerable<string>> CountsAsync() => (await ListAsync()).Select(e => $"{e.Reason} {e.Count}").Order();

        private static PodSummary FindPod(string ns, string name) => new(ns, name, "uid", null, PodAnnotations.None)
        {
            Controller = new OwnerReference("apps/v1", "StatefulSet", name.Split('-')[0], $"uid-{name.Split('-')[0]}"),
        };

        private async Task<WhyAnswer?> AskAsync(TeamQuestion question, CancellationToken cancellationToken)
        {
            Questions.Add(question);
            await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken);
            return _isFailing && question.Question.Target != WorkingTarget
                ? new WhyAnswer(DiagnosisStatus.Fails, "it fails.", [new WhyIncident("refused", LastSuccess: HasWorkedElsewhere ? time.GetUtcNow() : null)])
                : new WhyAnswer(DiagnosisStatus.Works, "it works.", []);
        }
    }
}
