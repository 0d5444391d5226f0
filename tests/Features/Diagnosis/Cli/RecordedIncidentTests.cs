using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>What <c>fabric why</c> concludes from the files of two nodes. The Deployment web on the first calls db-0 on the second.</summary>
[Trait("Feature", "diagnosis")]
public sealed class RecordedIncidentTests : IAsyncLifetime
{
    private const string Client = "web-7d9f8c6b54-x2v4k";

    private static readonly ServiceRecord s_service =
        new("shop", "db", [Services.ServiceAddress.Parse("10.96.0.9")], [new PortRecord("", PortRange.Tcp, 80)], "app=db");

    private readonly WrittenClock _clock = new();
    private WrittenNode _a = null!, _b = null!;
    private TrafficFlow _flow = null!;
    private long _last;

    public async Task InitializeAsync()
    {
        (_a, _b) = (await WrittenNode.MakeAsync(1, _clock), await WrittenNode.MakeAsync(2, _clock));
        await _a.OpenTunnelAsync(_b);
        await _b.OpenTunnelAsync(_a);
        _flow = new TrafficFlow(await AttachAsync(_a, Client), await AttachAsync(_b, "db-0"), PortRange.Tcp, 5432);
    }

    public async Task DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Fact]
    public async Task It_works_only_if_a_connection_did_and_the_whole_path_was_followed()
    {
        Assert.Equal("allowed", await DiagnoseAsync());

        Attempt(TrafficOutcome.Established, _a, _b);

        Assert.Equal("works", await DiagnoseAsync());
        var half = await CliBinary.RunAsync("/nonexistent.sock", "why", "shop/deploy/web", $"{_flow.Target.Address}:5432", "--journal", _a.Path);
        Assert.Matches(@"^\? It is not known whether .*: the evidence of node-b is missing", half.Stdout);
    }

    [Fact]
    public void An_attempt_that_two_requests_have_read_counts_once()
    {
        Assert.Equal(7, Diagnosis.Attempt.CountDistinct(Read(4, seconds: 0).Concat(Read(7, seconds: 20))));

        IEnumerable<Attempt> Read(long count, int seconds)
        {
            var bucket = new AttemptBucket(null, new OutcomeCount(count, _clock.Now, _clock.Now.AddSeconds(seconds)));
            return Diagnosis.Attempt.Extract(
                [new(_a.Name, new NodeAttempts(true, [new FlowAttempts(_flow, [bucket])], []))], new EvidenceQuery(_clock.Now, null));
        }
    }

    [Fact]
    public async Task Attempts_that_are_lost_on_the_way_are_not_counted_as_denied()
    {
        await IsolateAsync(_b, "db-0", PolicyDirection.Ingress);
        _clock.Pass(TimeSpan.FromMinutes(1));
        await RecordAsync(EvidenceRecorded.Empty with { Faults = [new NodeFault(FaultKind.Underlay, _clock.Now, "No reply", _b.Name)] });
        Attempt(TrafficOutcome.Unanswered, _a);
        Assert.Equal("fails, brokenPath 02:02- 3, policy 02:01- 0", await DiagnoseAsync());
    }

    [Theory]
    [InlineData(TrafficOutcome.Refused, true, "refused")]
    [InlineData(TrafficOutcome.Unreachable, true, "unreachable")]
    [InlineData(TrafficOutcome.Unanswered, true, "noAnswer")]
    [InlineData(TrafficOutcome.Unanswered, false, "brokenPath")]
    public async Task A_failure_is_told_by_where_it_was_last_seen_and_ends_with_the_next_success(TrafficOutcome outcome, bool arrives, string cause)
    {
        Attempt(TrafficOutcome.Established, _a, _b);
        Attempt(outcome, arrives ? [_a, _b] : [_a]);
        Assert.Equal($"fails, {cause} 02:02- 3", await DiagnoseAsync());

        Attempt(TrafficOutcome.Established, _a, _b);

        Assert.Equal($"works, {cause} 02:02-02:03 3", await DiagnoseAsync());
        Assert.Equal($"fails, {cause} 02:02- 3", await DiagnoseAsync("deploy/web", "--until", "2026-05-04T02:02:30Z"));
    }

    [Fact]
    public async Task An_outage_begins_neither_with_an_earlier_loss_nor_with_the_time_range()
    {
        foreach (var outcome in new[] { TrafficOutcome.Refused, TrafficOutcome.Established, TrafficOutcome.Refused, TrafficOutcome.Refused })
            Attempt(outcome, _a, _b);

        Assert.Equal("fails, refused 02:03- 6, refused 02:01-02:02 3", await DiagnoseAsync());
        Assert.Equal("fails, refused - 3", await DiagnoseAsync("deploy/web", "sts/db", "--since", "2026-05-04T02:03:30Z"));
    }

    [Fact]
    public async Task A_Service_is_not_blamed_for_another_one_with_the_same_pod()
    {
        await RecordServiceAsync(_flow.Target.Address);
        _flow = _flow with { Service = Flows.Service };
        Attempt(TrafficOutcome.Established, _a);
        _flow = _flow with { Service = new TrafficService("shop/metrics", IpAddress.Parse("10.96.0.10"), 9090), Port = 9090 };
        Attempt(TrafficOutcome.Refused, _a);

        Assert.Equal(("works", "allowed"), (await DiagnoseAsync("deploy/web", "svc/db"), await DiagnoseAsync("svc/db")));
    }

    [Fact]
    public async Task A_port_without_a_protocol_does_not_hide_failing_UDP()
    {
        _flow = _flow with { Protocol = PortRange.Udp };
        Attempt(TrafficOutcome.Refused, _a, _b);

        Assert.Equal("fails, noListener 02:01- 3", await DiagnoseAsync("deploy/web", "sts/db:5432"));
        Assert.Contains("Attempts to udp/5432 have failed", (await AskAsync(Client, "db-0:5432")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lost_probes_are_no_cause_while_connections_pass()
    {
        await RecordAsync(EvidenceRecorded.Empty with { Faults = [new NodeFault(FaultKind.Overlay, _clock.Now, "Probes got no reply", _b.Name)] });
        Attempt(TrafficOutcome.Established, _a, _b);

        Assert.Equal("works", await DiagnoseAsync());
    }

    [Fact]
    public async Task A_changed_selector_is_shown_as_text_with_its_manager()
    {
        await RecordServiceAsync(_flow.Target.Address);
        _flow = _flow with { Service = Flows.Service };
        Attempt(TrafficOutcome.Established, _a, _b);
        _clock.Pass(TimeSpan.FromMinutes(1));
        await RecordAsync(EvidenceRecorded.Empty with
        {
            Services = [s_service with { Selector = "app=sql" }],
            Slices = [SliceWith(_flow.Target.Address) with { Endpoints = [] }],
            Changes = [new ObjectChange(_clock.Now, "Service shop/db", ObjectChange.Changed, [new("spec.selector.app", "db", "sql")], "helm\e[2J")],
        });
        _flow = _flow with { Target = Flows.External("10.96.0.9"), Port = 80 };
        Attempt(TrafficOutcome.Refused, _a);

        var run = await AskAsync("deploy/web", "svc/db");

        Assert.Equal(1, run.ExitCode);
        Golden.Check("why a changed selector", run.Stdout);
    }

    [Fact]
    public async Task A_denial_that_another_one_hid_for_a_while_keeps_its_start_and_its_cause()
    {
        await IsolateAsync(_b, "db-0", PolicyDirection.Ingress);
        await IsolateAsync(_a, Client, PolicyDirection.Egress);
        await AllowEgressAsync();

        Assert.Equal("fails, policy 02:01- 0, policy 02:02-02:03 0", await DiagnoseAsync("deploy/web", "sts/db:5432"));
        var text = (await AskAsync("deploy/web", "sts/db:5432")).Stdout;
        Assert.Contains("NetworkPolicy shop/ingress changed", text, StringComparison.Ordinal);
        Assert.DoesNotContain("was deleted", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_change_that_reveals_a_second_denial_is_not_blamed_for_it()
    {
        await IsolateAsync(_a, Client, PolicyDirection.Egress);
        await IsolateAsync(_b, "db-0", PolicyDirection.Ingress);
        await RecordAsync(EvidenceRecorded.Empty with { Changes = [new ObjectChange(_clock.Now, "NetworkPolicy shop/ingress", ObjectChange.Created, [], "helm")] });
        await AllowEgressAsync();

        var text = (await AskAsync("deploy/web", "sts/db:5432")).Stdout.Split("Earlier:")[0];

        Assert.Matches("helm created NetworkPolicy shop/ingress\n +It would have been denied before too", text);
        Assert.DoesNotContain("was deleted", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_keeps_the_address_of_a_replaced_pod_fails_until_it_uses_the_new_one()
    {
        Attempt(TrafficOutcome.Established, _a, _b);
        _clock.Pass(TimeSpan.FromSeconds(10));
        await _b.DetachAsync("shop/db-0");
        var successor = await AttachAsync(_b, "db-0");
        Attempt(TrafficOutcome.Unanswered, _a);
        Attempt(TrafficOutcome.Unanswered, _a);
        Assert.Equal(("fails, noPod 02:01- 6", "fails, noPod 02:01- 6"), (await DiagnoseAsync(), await DiagnoseAsync("deploy/web")));
        Assert.Contains($"still uses {_flow.Target.Address}, the former address of shop/db-0", (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);

        _flow = _flow with { Target = Flows.Pod("cache-0", $"{_b.PodCidr.At(99)}", _b.Name) };
        Attempt(TimeSpan.FromSeconds(10), TrafficOutcome.Established, _a);
        Assert.Equal("fails, noPod 02:01- 6", await DiagnoseAsync());

        _flow = _flow with { Target = successor };
        Attempt(TrafficOutcome.Established, _a, _b);

        Assert.Equal(("works, noPod 02:01-02:04 6", "allowed, noPod 02:01-02:04 6"), (await DiagnoseAsync(), await DiagnoseAsync("deploy/web")));
    }

    [Theory]
    [InlineData("db", "works")]
    [InlineData("mailer", "fails, noPod 02:01- 0")]
    public async Task An_endpoint_whose_address_went_to_a_pod_outside_the_selector_is_stale(string app, string expected)
    {
        var next = _b.PodCidr.At(12);
        await RecordServiceAsync(next);
        _clock.Pass(TimeSpan.FromMinutes(1));
        await _b.DetachAsync("shop/db-0");
        _flow = _flow with { Target = await AttachAsync(_b, "other"), Service = Flows.Service };
        Assert.Equal(next, _flow.Target.Address);
        using (var writer = OpenRecords(_b))
            writer.Write([], [], _clock.Now, new RecordedPod("shop", "other", Workloads.ParseSelector($"app={app}"), [next],
                ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], _clock.Now, _clock.Now));
        Attempt(TrafficOutcome.Established, _a, _b);

        Assert.StartsWith(expected, await DiagnoseAsync("deploy/web", "svc/db", "--since", "2026-05-04T02:00:30Z"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_in_the_first_second_of_a_Service_is_over_unless_it_recurs()
    {
        _clock.Pass(TimeSpan.FromMinutes(1));
        await RecordServiceAsync(_flow.Target.Address);
        _flow = _flow with { Target = Flows.External("10.96.0.9"), Port = 80 };
        Attempt(TimeSpan.FromSeconds(1), TrafficOutcome.Refused, _a);
        Assert.Equal("allowed, proxy 02:01-02:01 3", await DiagnoseAsync("deploy/web", "svc/db"));

        Attempt(TrafficOutcome.Refused, _a);

        Assert.Equal("fails, proxy 02:01- 6", await DiagnoseAsync("deploy/web", "svc/db"));
    }

    [Fact]
    public async Task A_pod_reaches_itself_through_its_Service()
    {
        await RecordServiceAsync(_flow.Source.Address);
        _flow = _flow with { Target = _flow.Source, Service = Flows.Service };
        Attempt(TrafficOutcome.Established, _a);

        Assert.Equal("works", await DiagnoseAsync("deploy/web", "svc/db"));
    }

    [Fact]
    public async Task A_Service_with_endpoints_only_in_the_other_IP_family_is_not_blamed_on_its_selector()
    {
        await RecordServiceAsync(IpAddress.Parse("fd00::5"));

        Assert.Contains("Service shop/db has no IPv4 endpoint", (await AskAsync("deploy/web", "svc/db")).Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "policy")]
    [InlineData(false, "noAnswer")]
    public async Task A_denial_behind_a_host_port_is_the_cause_only_if_it_began_with_the_failures(bool isSimultaneous, string cause)
    {
        var denied = _flow with { Source = new TrafficEnd(_a.Vtep, TrafficEndKind.Node, _a.Name), Ingress = Flows.Denial };
        _flow = _flow with { Target = new TrafficEnd(_b.Vtep, TrafficEndKind.Node, _b.Name), Port = 8126 };
        Attempt(TrafficOutcome.Unanswered, _a);
        using (var writer = OpenRecords(_b))
            writer.Write([Flows.Record(denied, 3, _b.Name, _clock.Now.AddSeconds(isSimultaneous ? 0 : -50))], [], _clock.Now.AddSeconds(5));

        Assert.Equal($"fails, {cause} 02:01- 3", await DiagnoseAsync("deploy/web", $"{_b.Vtep}:8126"));
    }

    [Fact]
    public async Task A_denial_behind_a_host_port_is_found_between_addresses_outside_the_underlay()
    {
        var denied = _flow with { Source = new TrafficEnd(IpAddress.Parse("198.51.100.1"), TrafficEndKind.Node, _a.Name), Ingress = Flows.Denial };
        _flow = _flow with { Target = new TrafficEnd(IpAddress.Parse("198.51.100.2"), TrafficEndKind.Node, _b.Name), Port = 8126 };
        Attempt(TrafficOutcome.Unanswered, _a);
        using (var writer = OpenRecords(_b))
            writer.Write([Flows.Record(denied, 3, _b.Name, _clock.Now)], [], _clock.Now.AddSeconds(5));

        Assert.Equal("fails, policy 02:01- 3", await DiagnoseAsync("deploy/web", "198.51.100.2:8126"));
    }

    [Fact]
    public async Task A_denied_connection_to_a_pod_is_not_blamed_for_a_silent_port_of_its_node()
    {
        var direct = _flow;
        Attempt(TrafficOutcome.Unanswered, _a);
        _flow = _flow with { Target = new TrafficEnd(_b.Vtep, TrafficEndKind.Node, _b.Name), Port = 8126 };
        Attempt(TimeSpan.Zero, TrafficOutcome.Unanswered, _a);
        using (var writer = OpenRecords(_b))
            writer.Write([Flows.Record(direct with { Ingress = Flows.Denial }, 3, _b.Name, _clock.Now)], [], _clock.Now.AddSeconds(5));

        Assert.Equal("fails, noAnswer 02:01- 3", await DiagnoseAsync("deploy/web", $"{_b.Vtep}:8126"));
    }

    [Fact]
    public async Task Causes_without_a_success_between_them_are_one_outage()
    {
        foreach (var outcome in new[] { TrafficOutcome.Refused, TrafficOutcome.Unanswered, TrafficOutcome.Established })
            Attempt(outcome, _a, _b);
        Assert.Matches(@"It failed from .*02:01:\d\d to .*02:03:\d\d\.\n", (await AskAsync("deploy/web", "sts/db")).Stdout);

        Attempt(TrafficOutcome.Refused, _a, _b);
        Attempt(TrafficOutcome.Established, _a, _b);
        Assert.Contains("It failed 2 times", (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_list_begins_with_what_still_fails()
    {
        Attempt(TrafficOutcome.Refused, _a, _b);
        Attempt(TrafficOutcome.Refused, _a, _b);
        Attempt(TrafficOutcome.Established, _a, _b);
        Attempt(TrafficOutcome.Unanswered, _a, _b);

        Assert.Equal("fails, noAnswer 02:04- 3, refused 02:01-02:03 6", await DiagnoseAsync("deploy/web"));
    }

    [Fact]
    public async Task The_list_for_the_cluster_omits_the_pods_of_fabric_check()
    {
        _flow = _flow with { Source = _flow.Source with { Pod = "fabric-check-8d17c2-open-1" } };
        Attempt(TrafficOutcome.Refused, _a, _b);

        var run = await CliBinary.RunAsync("/nonexistent.sock", "why", "-A", "--journal", _a.Path, "--journal", _b.Path);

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

    private static TrafficWriter OpenRecords(WrittenNode node) => TrafficWriter.Open(Path.Combine(Path.GetDirectoryName(node.Path)!, TrafficFile.Name));

    private static async Task<TrafficEnd> AttachAsync(WrittenNode node, string pod)
    {
        await node.AttachAsync($"shop/{pod}");
        return Flows.Pod(pod, $"{node.State.Ports.Values.Single(port => port.Stage == Entities.PortStage.Ready).Addresses.Single().Address}", node.Name);
    }

    /// <summary>A minute later, by a policy that is named after the direction.</summary>
    private async Task IsolateAsync(WrittenNode node, string pod, PolicyDirection direction)
    {
        _clock.Pass(TimeSpan.FromMinutes(1));
        var (policy, isIngress) = (new PolicyRef("NetworkPolicy", "shop", EnumNames.Of(direction)), direction == PolicyDirection.Ingress);
        var isolated = new PodPolicies("shop", pod, null, AwaitsPolicies: false, isIngress, !isIngress, [])
        {
            IngressPolicies = isIngress ? [policy] : [], EgressPolicies = isIngress ? [] : [policy],
        };
        await node.ChangePoliciesAsync(new PoliciesChanged($"{policy} changed", [], [], [], [], [isolated], []));
    }

    private async Task AllowEgressAsync()
    {
        _clock.Pass(TimeSpan.FromMinutes(1));
        await _a.ChangePoliciesAsync(new PoliciesChanged("NetworkPolicy shop/egress was deleted", [], [], [], [], [], [$"shop/{Client}"]));
    }

    private Task RecordServiceAsync(IpAddress endpoint) =>
        RecordAsync(EvidenceRecorded.Empty with { Services = [s_service], Slices = [SliceWith(endpoint)], HasServices = true });

    /// <summary>Three attempts, a minute later.</summary>
    private void Attempt(TrafficOutcome outcome, params WrittenNode[] observers) => Attempt(TimeSpan.FromMinutes(1), outcome, observers);

    private void Attempt(TimeSpan delay, TrafficOutcome outcome, params WrittenNode[] observers)
    {
        _clock.Pass(delay);
        var (now, outcomes) = (_clock.Now, TrafficOutcomes.Of(outcome, new OutcomeCount(3, _clock.Now, _clock.Now)));
        foreach (var node in new[] { _a, _b })
        {
            using var writer = OpenRecords(node);
            writer.Write(observers.Contains(node) ? [Flows.Record(_flow, 3, node.Name, now) with { Outcomes = outcomes }] : [], [], now.AddSeconds(5));
        }
    }

    private Task RecordAsync(EvidenceRecorded e) => WrittenFeatureJournal.AppendAsync(EvidenceJournal.Instance, _a, ++_last, _clock.Next(), e);

    private Task<CliRun> AskAsync(params string[] question) =>
        CliBinary.RunAsync("/nonexistent.sock", ["why", .. question, "-n", "shop", "--journal", _a.Path, "--journal", _b.Path]);

    /// <returns>The status, and each incident's cause, minutes and attempts.</returns>
    private async Task<string> DiagnoseAsync(params string[] question)
    {
        var run = await AskAsync([.. question is [] ? ["deploy/web", "sts/db"] : question, "-o", "json", "--no-confirm"]);
        var answer = JsonNode.Parse(run.Stdout)!["diagnosis"]!;
        var incidents = answer["incidents"]!.AsArray().Select(i => $", {i!["cause"]} {Minute(i["from"])}-{Minute(i["to"])} {i["attempts"]}");
        return $"{answer["status"]}{string.Concat(incidents)}";

        static string? Minute(JsonNode? time) => time?.ToString()[11..16];
    }
}
