using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>What <c>fabric why</c> concludes from the files of two nodes.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class RecordedIncidentTests : RecordedIncidentTestBase
{
    private static readonly ServiceRecord s_service =
        new("shop", "db", [Services.ServiceAddress.Parse("10.96.0.9")], [new PortRecord("", PortRange.Tcp, 80)], "app=db");

    private long _last;

    [Fact]
    public async Task It_works_only_if_a_connection_did_and_the_whole_path_was_followed()
    {
        Assert.Equal("allowed", await DiagnoseAsync());

        Attempt(TrafficOutcome.Established, NodeA, NodeB);

        Assert.Equal("works", await DiagnoseAsync());
        var half = await CliBinary.RunAsync("/nonexistent.sock", "why", "shop/deploy/web", $"{Flow.Target.Address}:5432", "--journal", NodeA.Path);
        Assert.Matches(@"^\? It is not known whether .*: the evidence of node-b is missing", half.Stdout);
    }

    [Fact]
    public void An_attempt_that_two_requests_have_read_counts_once()
    {
        Assert.Equal(7, Diagnosis.Attempt.CountDistinct(Read(4, seconds: 0).Concat(Read(7, seconds: 20))));

        IEnumerable<Attempt> Read(long count, int seconds)
        {
            var bucket = new AttemptBucket(null, new OutcomeCount(count, Clock.Now, Clock.Now.AddSeconds(seconds)));
            return Diagnosis.Attempt.Extract(
                [new(NodeA.Name, new NodeAttempts(true, [new FlowAttempts(Flow, [bucket])]))], new EvidenceQuery(Clock.Now, null));
        }
    }

    [Fact]
    public async Task Attempts_that_are_lost_on_the_way_are_not_counted_as_denied()
    {
        await IsolateAsync(NodeB, "db-0", PolicyDirection.Ingress);
        Clock.Pass(TimeSpan.FromMinutes(1));
        await RecordAsync(EvidenceRecorded.Empty with { Faults = [new NodeFault(FaultKind.Underlay, Clock.Now, "No reply", NodeB.Name)] });
        Attempt(TrafficOutcome.Unanswered, NodeA);
        Assert.Equal("fails, brokenPath 02:02- 3, policy 02:01- 0", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_denial_on_a_node_that_lags_says_that_the_fix_may_exist_already()
    {
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress);
        Clock.Pass(TimeSpan.FromMinutes(1));
        var lag = new LagRecord(Clock.Now, ["network policies"]);
        await RecordAsync(EvidenceRecorded.Empty with { Lags = [lag] });
        Attempt(TrafficOutcome.Unanswered, NodeA);

        Assert.Matches(@"node-a has lagged since .*02:02:00, so a change of network policies that fixes this may already exist", await AnswerAsync("sts/db"));
        Assert.Contains("Node node-a: it lags. Changes of network policies since", await AnswerAsync(), StringComparison.Ordinal);

        await AllowEgressAsync();
        await RecordAsync(EvidenceRecorded.Empty with { Lags = [lag with { To = Clock.Now }] });

        Assert.Matches(@"node-a lagged from .*02:02:00 to .*02:04:00, so changes of network policies took effect late", await AnswerAsync("sts/db"));
        Assert.DoesNotContain("it lags", await AnswerAsync(), StringComparison.Ordinal);

        async Task<string> AnswerAsync(params string[] target) => (await AskAsync(["deploy/web", .. target, "-o", "json"])).Stdout;
    }

    [Fact]
    public async Task A_denial_began_with_the_first_policy_that_isolates_the_pod()
    {
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress);
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress, new PolicyRef("NetworkPolicy", "shop", "later"));
        Attempt(TrafficOutcome.Unanswered, NodeA);

        Assert.Equal("fails, policy 02:01- 3", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_denial_that_begins_when_a_node_catches_up_names_the_changes_from_its_lag()
    {
        Clock.Pass(TimeSpan.FromMinutes(1));
        var began = Clock.Now;
        ImmutableArray<ObjectChange> changes = [new(began, $"Pod shop/{Client}", ObjectChange.Changed, [new("metadata.labels.app", "web", "shop")])];
        Clock.Pass(TimeSpan.FromSeconds(30));
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress);
        await RecordAsync(EvidenceRecorded.Empty with { Changes = changes, Lags = [new LagRecord(began, ["flows"]) with { To = Clock.Now }] });
        Attempt(TrafficOutcome.Unanswered, NodeA);

        Assert.Contains("metadata.labels.app: web → shop", (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TrafficOutcome.Refused, true, "refused")]
    [InlineData(TrafficOutcome.Unreachable, true, "unreachable")]
    [InlineData(TrafficOutcome.Unanswered, true, "noAnswer")]
    [InlineData(TrafficOutcome.Unanswered, false, "brokenPath")]
    public async Task A_failure_is_told_by_where_it_was_last_seen_and_ends_with_the_next_success(TrafficOutcome outcome, bool arrives, string cause)
    {
        Attempt(TrafficOutcome.Established, NodeA, NodeB);
        Attempt(outcome, arrives ? [NodeA, NodeB] : [NodeA]);
        Assert.Equal($"fails, {cause} 02:02- 3", await DiagnoseAsync());

        Attempt(TrafficOutcome.Established, NodeA, NodeB);

        Assert.Equal($"works, {cause} 02:02-02:03 3", await DiagnoseAsync());
        Assert.Equal($"fails, {cause} 02:02- 3", await DiagnoseAsync("deploy/web", "--until", "2026-05-04T02:02:30Z"));
    }

    [Fact]
    public async Task An_outage_begins_neither_with_an_earlier_loss_nor_with_the_time_range()
    {
        foreach (var outcome in new[] { TrafficOutcome.Refused, TrafficOutcome.Established, TrafficOutcome.Refused, TrafficOutcome.Refused })
            Attempt(outcome, NodeA, NodeB);

        Assert.Equal("fails, refused 02:03- 6, refused 02:01-02:02 3", await DiagnoseAsync());
        Assert.Equal("fails, refused - 3", await DiagnoseAsync("deploy/web", "sts/db", "--since", "2026-05-04T02:03:30Z"));
    }

    [Fact]
    public async Task A_Service_is_not_blamed_for_another_one_with_the_same_pod()
    {
        await RecordServiceAsync(Flow.Target.Address);
        Flow = Flow with { Service = Flows.Service };
        Attempt(TrafficOutcome.Established, NodeA);
        Flow = Flow with { Service = new TrafficService("shop/metrics", IpAddress.Parse("10.96.0.10"), 9090), Port = 9090 };
        Attempt(TrafficOutcome.Refused, NodeA);

        Assert.Equal(("works", "allowed"), (await DiagnoseAsync("deploy/web", "svc/db"), await DiagnoseAsync("svc/db")));
    }

    [Fact]
    public async Task A_port_without_a_protocol_does_not_hide_failing_UDP()
    {
        Flow = Flow with { Protocol = PortRange.Udp };
        Attempt(TrafficOutcome.Refused, NodeA, NodeB);

        Assert.Equal("fails, noListener 02:01- 3", await DiagnoseAsync("deploy/web", "sts/db:5432"));
        Assert.Contains("Attempts to udp/5432 have failed", (await AskAsync(Client, "db-0:5432")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lost_probes_are_no_cause_while_connections_pass()
    {
        await RecordAsync(EvidenceRecorded.Empty with { Faults = [new NodeFault(FaultKind.Overlay, Clock.Now, "Probes got no reply", NodeB.Name)] });
        Attempt(TrafficOutcome.Established, NodeA, NodeB);

        Assert.Equal("works", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_changed_selector_is_shown_as_text_with_its_manager()
    {
        await RecordServiceAsync(Flow.Target.Address);
        Flow = Flow with { Service = Flows.Service };
        Attempt(TrafficOutcome.Established, NodeA, NodeB);
        Clock.Pass(TimeSpan.FromMinutes(1));
        await RecordAsync(EvidenceRecorded.Empty with
        {
            Services = [s_service with { Selector = "app=sql" }],
            Slices = [SliceWith(Flow.Target.Address) with { Endpoints = [] }],
            Changes = [new ObjectChange(Clock.Now, "Service shop/db", ObjectChange.Changed, [new("spec.selector.app", "db", "sql")], "helm\e[2J")],
        });
        Flow = Flow with { Target = Flows.External("10.96.0.9"), Port = 80 };
        Attempt(TrafficOutcome.Refused, NodeA);

        var run = await AskAsync("deploy/web", "svc/db");

        Assert.Equal(1, run.ExitCode);
        Golden.Check("why a changed selector", run.Stdout);
    }

    [Fact]
    public async Task A_denial_that_another_one_hid_for_a_while_keeps_its_start_and_its_cause()
    {
        await IsolateAsync(NodeB, "db-0", PolicyDirection.Ingress);
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress);
        await AllowEgressAsync();

        Assert.Equal("fails, policy 02:01- 0, policy 02:02-02:03 0", await DiagnoseAsync("deploy/web", "sts/db:5432"));
        var text = (await AskAsync("deploy/web", "sts/db:5432")).Stdout;
        Assert.Contains("NetworkPolicy shop/ingress changed", text, StringComparison.Ordinal);
        Assert.DoesNotContain("was deleted", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_change_that_reveals_a_second_denial_is_not_blamed_for_it()
    {
        await IsolateAsync(NodeA, Client, PolicyDirection.Egress);
        await IsolateAsync(NodeB, "db-0", PolicyDirection.Ingress);
        await RecordAsync(EvidenceRecorded.Empty with { Changes = [new ObjectChange(Clock.Now, "NetworkPolicy shop/ingress", ObjectChange.Created, [], "helm")] });
        await AllowEgressAsync();

        var text = (await AskAsync("deploy/web", "sts/db:5432")).Stdout.Split("Earlier:")[0];

        Assert.Matches("helm created NetworkPolicy shop/ingress\n +It would have been denied before too", text);
        Assert.DoesNotContain("was deleted", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_keeps_the_address_of_a_replaced_pod_fails_until_it_uses_the_new_one()
    {
        Attempt(TrafficOutcome.Established, NodeA, NodeB);
        Clock.Pass(TimeSpan.FromSeconds(10));
        await NodeB.DetachAsync("shop/db-0");
        var successor = await AttachAsync(NodeB, "db-0");
        Attempt(TrafficOutcome.Unanswered, NodeA);
        Attempt(TrafficOutcome.Unanswered, NodeA);
        Assert.Equal(("fails, noPod 02:01- 6", "fails, noPod 02:01- 6"), (await DiagnoseAsync(), await DiagnoseAsync("deploy/web")));
        Assert.Contains($"still uses {Flow.Target.Address}, the former address of shop/db-0", (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);

        Flow = Flow with { Target = Flows.Pod("cache-0", $"{NodeB.PodCidr.At(99)}", NodeB.Name) };
        Attempt(TimeSpan.FromSeconds(10), TrafficOutcome.Established, NodeA);
        Assert.Equal("fails, noPod 02:01- 6", await DiagnoseAsync());

        Flow = Flow with { Target = successor };
        Attempt(TrafficOutcome.Established, NodeA, NodeB);

        Assert.Equal(("works, noPod 02:01-02:04 6", "allowed, noPod 02:01-02:04 6"), (await DiagnoseAsync(), await DiagnoseAsync("deploy/web")));
    }

    [Theory]
    [InlineData("db", "works")]
    [InlineData("mailer", "fails, noPod 02:01- 0")]
    public async Task An_endpoint_whose_address_went_to_a_pod_outside_the_selector_is_stale(string app, string expected)
    {
        var next = NodeB.PodCidr.At(12);
        await RecordServiceAsync(next);
        Clock.Pass(TimeSpan.FromMinutes(1));
        await NodeB.DetachAsync("shop/db-0");
        Flow = Flow with { Target = await AttachAsync(NodeB, "other"), Service = Flows.Service };
        Assert.Equal(next, Flow.Target.Address);
        using (var writer = OpenRecords(NodeB))
            writer.Write([], [], Clock.Now, new RecordedPod("shop", "other", Workloads.ParseSelector($"app={app}"), [next],
                ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], Clock.Now, Clock.Now));
        Attempt(TrafficOutcome.Established, NodeA, NodeB);

        Assert.StartsWith(expected, await DiagnoseAsync("deploy/web", "svc/db", "--since", "2026-05-04T02:00:30Z"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_in_the_first_second_of_a_Service_is_over_unless_it_recurs()
    {
        Clock.Pass(TimeSpan.FromMinutes(1));
        await RecordServiceAsync(Flow.Target.Address);
        Flow = Flow with { Target = Flows.External("10.96.0.9"), Port = 80 };
        Attempt(TimeSpan.FromSeconds(1), TrafficOutcome.Refused, NodeA);
        Assert.Equal("allowed, proxy 02:01-02:01 3", await DiagnoseAsync("deploy/web", "svc/db"));

        Attempt(TrafficOutcome.Refused, NodeA);

        Assert.Equal("fails, proxy 02:01- 6", await DiagnoseAsync("deploy/web", "svc/db"));
    }

    [Fact]
    public async Task A_pod_reaches_itself_through_its_Service()
    {
        await RecordServiceAsync(Flow.Source.Address);
        Flow = Flow with { Target = Flow.Source, Service = Flows.Service };
        Attempt(TrafficOutcome.Established, NodeA);

        Assert.Equal("works", await DiagnoseAsync("deploy/web", "svc/db"));
    }

    [Fact]
    public async Task A_Service_with_endpoints_only_in_the_other_IP_family_is_not_blamed_on_its_selector()
    {
        await RecordServiceAsync(IpAddress.Parse("fd00::5"));

        Assert.Contains("Service shop/db has no IPv4 endpoint", (await AskAsync("deploy/web", "svc/db")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Causes_without_a_success_between_them_are_one_outage()
    {
        foreach (var outcome in new[] { TrafficOutcome.Refused, TrafficOutcome.Unanswered, TrafficOutcome.Established })
            Attempt(outcome, NodeA, NodeB);
        Assert.Matches(@"It failed from .*02:01:\d\d to .*02:03:\d\d\.\n", (await AskAsync("deploy/web", "sts/db")).Stdout);

        Attempt(TrafficOutcome.Refused, NodeA, NodeB);
        Attempt(TrafficOutcome.Established, NodeA, NodeB);
        Assert.Contains("It failed 2 times", (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_list_begins_with_what_still_fails()
    {
        Attempt(TrafficOutcome.Refused, NodeA, NodeB);
        Attempt(TrafficOutcome.Refused, NodeA, NodeB);
        Attempt(TrafficOutcome.Established, NodeA, NodeB);
        Attempt(TrafficOutcome.Unanswered, NodeA, NodeB);

        Assert.Equal("fails, noAnswer 02:04- 3, refused 02:01-02:03 6", await DiagnoseAsync("deploy/web"));
    }

    [Fact]
    public async Task The_list_for_the_cluster_omits_the_pods_of_fabric_check()
    {
        Flow = Flow with { Source = Flow.Source with { Pod = "fabric-check-8d17c2-open-1" } };
        Attempt(TrafficOutcome.Refused, NodeA, NodeB);

        var run = await CliBinary.RunAsync("/nonexistent.sock", "why", "-A", "--journal", NodeA.Path, "--journal", NodeB.Path);

        Assert.StartsWith("No failed connection in the cluster", run.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_name_gets_similar_ones()
    {
        var run = await AskAsync("deploy/wep", "sts/db");

        Assert.Equal((1, ""), (run.ExitCode, run.Stdout));
        Assert.Matches("Did you mean .*web", run.Stderr);
    }

    private static SliceRecord SliceWith(IpAddress endpoint) =>
        new("shop", "db-1", "db", [new PortRecord("", PortRange.Tcp, 5432)], [new(endpoint, EndpointState.Ready)]);

    /// <summary>A minute later, by a policy that is named after the direction.</summary>
    private async Task IsolateAsync(WrittenNode node, string pod, PolicyDirection direction, params PolicyRef[] further)
    {
        Clock.Pass(TimeSpan.FromMinutes(1));
        var (policy, isIngress) = (new PolicyRef("NetworkPolicy", "shop", EnumNames.Of(direction)), direction == PolicyDirection.Ingress);
        var isolated = new PodPolicies("shop", pod, null, AwaitsPolicies: false, isIngress, !isIngress, [])
        {
            IngressPolicies = isIngress ? [policy, .. further] : [], EgressPolicies = isIngress ? [] : [policy, .. further],
        };
        await node.ChangePoliciesAsync(new PoliciesChanged($"{policy} changed", [], [], [], [], [isolated], []));
    }

    private async Task AllowEgressAsync()
    {
        Clock.Pass(TimeSpan.FromMinutes(1));
        await NodeA.ChangePoliciesAsync(new PoliciesChanged("NetworkPolicy shop/egress was deleted", [], [], [], [], [], [$"shop/{Client}"]));
    }

    private Task RecordServiceAsync(IpAddress endpoint) =>
        RecordAsync(EvidenceRecorded.Empty with { Services = [s_service], Slices = [SliceWith(endpoint)], HasServices = true });

    private Task RecordAsync(EvidenceRecorded e) => WrittenFeatureJournal.AppendAsync(EvidenceJournal.Instance, NodeA, ++_last, Clock.Next(), e);
}
