using System.Text;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.History.Tests;

/// <summary>Policies in a journal: what they did to packets, since when, and because of what.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyHistoryTests : IAsyncLifetime
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    private readonly WrittenClock _clock = new();
    private WrittenNode _node = null!;
    private DateTimeOffset _open;

    public async Task InitializeAsync()
    {
        _node = await WrittenNode.MakeAsync(1, _clock);
        foreach (var pod in (string[])["web", "db", "client", "cache", "new"])
            await _node.AttachAsync($"default/{pod}");
        _open = _clock.Now;
        await _node.ChangePoliciesAsync(SamplePolicies.All);
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("default/web", "default/db", 5432, "delivered to pod default/db on node-a, and answered")]
    [InlineData("default/web", "default/db", 80, "dropped on node-a: no rule of NetworkPolicy default/db allows it")]
    [InlineData("default/cache", "default/db", 5432, "dropped on node-a: no rule of NetworkPolicy default/db allows it")]
    [InlineData("10.244.2.66", "default/db", 5432, "dropped on node-a: denied by ClusterNetworkPolicy lockdown, ingress[1]")]
    [InlineData("default/client", "default/cache", 80,
        "dropped on node-a: no rule of NetworkPolicy default/client and NetworkPolicy default/shut allows it")]
    [InlineData("10.244.1.2", "default/db", 80, "delivered to pod default/db on node-a, and answered")]
    public async Task A_drop_names_the_policy(string source, string target, int port, string verdict)
    {
        var (exchange, _) = await AskAsync(source, target, port);

        Assert.Equal(verdict, exchange.ToString());
    }

    [Theory]
    [InlineData("198.51.100.1/32 udp/53", "no policy selects pod default/client for egress")]
    [InlineData("198.51.100.1/32 udp/53,10.1.2.3/32 udp/53", "allows it; the Service at 10.96.0.10 port 5000 forwards to 10.1.2.3 port 53")]
    public void A_state_of_the_last_release_is_explained_by_its_Service_sets(string endpoints, string reason)
    {
        var client = _node.State.Ports.Single(port => port.Value.Request!.Pod!.Name == "client");
        var connection = new ConnectionTuple(client.Value.Addresses[0].Address, IpAddress.Parse("10.96.0.10"), PortRange.Udp, 5000);
        var ends = new TracedEndpoints(connection, client.Key, null);
        var bridge = _node.State.Bridge.Configured! with { ServiceCidrs = [Cidr.Parse("10.96.0.0/12")] };
        var state = _node.State with { Bridge = _node.State.Bridge with { Configured = bridge } };
        var sets = new PoliciesChanged("a Service", [], [], [SamplePolicies.Set("endpoints of 10.96.0.10/32 udp/5000", endpoints.Split(','))], [], [], []);

        Assert.EndsWith(reason, ends.EvaluatePolicies(state.With(state.Policies.Apply(2, sets)), PolicyDirection.Egress)!.Reason, StringComparison.Ordinal);
        Assert.EndsWith("default/shut allows it", ends.EvaluatePolicies(state, PolicyDirection.Egress)!.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pod_whose_policies_are_not_known_says_so()
    {
        var (exchange, _) = await AskAsync("default/web", "default/new", 80);

        Assert.StartsWith("dropped on node-a: pod default/new is closed", exchange.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_drop_leads_to_the_change_that_led_to_it()
    {
        var labelled = await _node.ChangePoliciesAsync(new PoliciesChanged(
            "Pod default/web changed", [], [], [new PeerSetChanged(SamplePolicies.Web, [], [PolicyPeer.Parse("10.244.1.11/32")])], [], [], []));
        await _node.ChangePoliciesAsync(new PoliciesChanged(
            "Pod default/far changed", [], [], [new PeerSetChanged(SamplePolicies.Web, [PolicyPeer.Parse("10.244.2.99/32")], [])], [], [], []));

        var (_, answer) = await AskAsync("default/web", "default/db", 5432);

        Assert.Equal("Pod default/web changed: 1 peer", answer.Cause!.Links[0].Text);
        Assert.Equal(labelled.SequenceNr, answer.Cause.Links[0].SequenceNr);
        Assert.Equal("NetworkPolicy default/db, ingress[0] allows tcp/5432, but only pods app=web in namespace default", answer.Policy!.NearMisses[0]);
        Assert.Contains("add a separate rule for only tcp/5432 from", answer.Policy!.Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(19, "Pod default/web changed: 1 peer")]
    [InlineData(20, "the connection was already denied before the last 20 related policy changes; to find the cause, run fabric why with an earlier --since")]
    public async Task Later_edits_of_the_policy_are_not_blamed_for_a_drop(int edits, string cause)
    {
        await _node.ChangePoliciesAsync(new PoliciesChanged(
            "Pod default/web changed", [], [], [new PeerSetChanged(SamplePolicies.Web, [], [PolicyPeer.Parse("10.244.1.11/32")])], [], [], []));
        for (var edit = 0; edit < edits; edit++)
        {
            var rule = SamplePolicies.Rule(
                2, SamplePolicies.Db, "ingress[1]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [SamplePolicies.Admins], [$"tcp/{9100 + edit}"]);
            await _node.ChangePoliciesAsync(new PoliciesChanged("NetworkPolicy default/db changed", [rule], [], [], [], [], []));
        }

        var (_, answer) = await AskAsync("default/web", "default/db", 5432);

        Assert.Equal(cause, answer.Cause!.Links.FirstOrDefault()?.Text ?? answer.Cause.Missing);
    }

    [Fact]
    public async Task Of_several_policies_the_one_that_isolates_the_pod_is_named()
    {
        var (first, second, other) = (Ref("first"), Ref("second"), Ref("other"));
        await _node.ChangePoliciesAsync(Isolating("NetworkPolicy default/other changed", "client", other));
        var isolated = await _node.ChangePoliciesAsync(Isolating("NetworkPolicy default/first changed", "web", first));
        // It is for the pod too, but the pod was shut before.
        await _node.ChangePoliciesAsync(Isolating("NetworkPolicy default/second changed", "web", first, second));

        var (_, answer) = await AskAsync("default/db", "default/web", 80);

        Assert.Equal(("NetworkPolicy default/first changed: 1 pod", isolated.SequenceNr), (answer.Cause!.Links[0].Text, answer.Cause.Links[0].SequenceNr));
        // What had shut it is gone, and the second one has taken its place.
        await _node.ChangePoliciesAsync(Isolating("NetworkPolicy default/first was deleted", "web", second));
        Assert.Equal("NetworkPolicy default/second changed: 1 pod", (await AskAsync("default/db", "default/web", 80)).Answer.Cause!.Links[0].Text);

        static PolicyRef Ref(string name) => new("NetworkPolicy", "default", name);

        static PoliciesChanged Isolating(string because, string pod, params PolicyRef[] policies) => new(because, [], [], [], [],
            [new PodPolicies("default", pod, null, false, true, false, []) { IngressPolicies = [.. policies] }], []);
    }

    [Fact]
    public async Task Of_a_batch_only_the_object_behind_a_drop_or_a_flow_is_named()
    {
        var (left, joined) = (new PeerSetChanged(SamplePolicies.Web, [], [PolicyPeer.Parse("10.244.1.11/32")]), PolicyPeer.Parse("10.244.2.99/32"));
        var rule = SamplePolicies.Rule(2, SamplePolicies.Db, "ingress[1]", PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, [SamplePolicies.Admins], ["tcp/1"]);
        var batch = new PoliciesChanged("", [rule], [], [left with { Added = [joined] }], [], [], []).WithCauses(
        [
            new PolicyChangeCause("NetworkPolicy default/db changed", [2], [], []) { Policy = SamplePolicies.Db },
            new PolicyChangeCause("Pod default/web changed", [], [], [left]),
            new PolicyChangeCause("Pod default/far changed", [], [], [new PeerSetChanged(SamplePolicies.Web, [joined], [])]),
        ]);
        await _node.ChangePoliciesAsync(batch);

        var (_, answer) = await AskAsync("default/web", "default/db", 5432);

        Assert.Equal("Pod default/web changed: 1 peer", answer.Cause!.Links[0].Text);
        Assert.Equal("NetworkPolicy default/db changed", ReasonOf("priority=100,conj_id=2 actions=goto_table:130"));
        Assert.Equal("Pod default/far changed", ReasonOf("priority=100,ct_nw_src=10.244.2.99,ip actions=conjunction(1,2/3)"));

        string ReasonOf(string flow) => ((PoliciesChanged)new PolicyHistory().NarrowToFlow(batch, flow)).Reason;
    }

    [Fact]
    public async Task Why_finds_the_policy_and_says_what_to_change()
    {
        await using var history = await NodeHistory.OpenAsync(_node.Path, s_none);
        var question = Question("default/cache", "default/db", 5432);

        var flip = (await PacketReplay.ListOutcomesAsync([history], [question], _open, null, s_none))[question][^1].Flip!;
        var cause = await flip.FindCauseAsync(s_none);

        Assert.True(flip.Before.IsAnswered);
        Assert.Contains(cause.Links, l => l.Text == "NetworkPolicy default/db was created: 4 pods, 8 rules, 7 peers");
        Assert.Contains("selects only the workload of pod default/db", Remedies.Suggest(flip, cause), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_and_differences_of_a_pod_have_its_policies()
    {
        await using var history = await NodeHistory.OpenAsync(_node.Path, s_none);
        var query = new EventQuery { Pod = "default/db" };
        var found = new List<string>();
        await foreach (var e in new EventReader(history.Journal, query, new EventFilter(query, NodeHistory.Catalog)).ReadAsync(long.MaxValue, s_none))
            found.Add(EventEntries.Of(e, NodeHistory.Catalog, withPayload: false).Text);

        var diff = await NodeDifference.ComputeAsync(history, new EventBound(null, _open), null, new DiffScope("default/db", null, false), s_none);

        Assert.Contains("policies/node-a #1: NetworkPolicy default/db was created: 4 pods, 8 rules, 7 peers", found);
        var change = Assert.Single(diff.Groups.SelectMany(g => g.Changes), c => c.Kind == "policies of pod");
        Assert.StartsWith("ingress isolated, egress open, rules NetworkPolicy default/db, ingress[0]; ", change.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_redacted_copy_judges_alike_and_names_nobody()
    {
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            string path;
            await using (var history = await NodeHistory.OpenAsync(_node.Path, s_none))
            {
                var bundle = Path.Combine(folder.FullName, $"copy{JournalBundle.Extension}");
                await JournalBundle.ExportAsync(history, bundle, null, null, Redaction.WithKey("secret"), s_none);
                path = await JournalBundle.UnpackAsync(bundle, Path.Combine(folder.FullName, "there"), s_none);
            }
            await using var there = await NodeHistory.OpenAsync(path, s_none);
            var (was, now) = (_node.State.Policies, (await there.StateAtAsync((EventBound?)null, s_none)).State.Policies);

            Assert.Equal(was.Pods.Values.Select(p => (p.AwaitsPolicies, p.IsIngressIsolated, p.Rules.Length)).Order(),
                now.Pods.Values.Select(p => (p.AwaitsPolicies, p.IsIngressIsolated, p.Rules.Length)).Order());
            Assert.All(now.Pods, p => Assert.Equal(p.Key, p.Value.Key));
            Assert.All(now.Rules.Values.SelectMany(r => r.Peers ?? []), name => Assert.True(now.Sets.ContainsKey(name), name));
            var bytes = await File.ReadAllBytesAsync(path);
            foreach (var name in (string[])["default/db", "in namespace default", "10.244.1."])
                Assert.True(bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(name)) < 0, $"{name} is still there");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<(Exchange Exchange, TraceResult Answer)> AskAsync(string source, string target, int port)
    {
        await using var history = await NodeHistory.OpenAsync(_node.Path, s_none);
        var past = await PastNode.ReadAsync(history, await history.FindMomentAsync(null, s_none), new FlowTexts(history), s_none);
        var question = Question(source, target, port);
        var exchange = await new ExchangeSimulator(new RecordedTracer()).SimulateAsync([past], question, s_none);
        var report = new TraceReport(new Dictionary<NodeName, NodeHistory> { [past.Name] = history });
        return (exchange, await report.BuildAsync(question, exchange, [], "the test", s_none));
    }

    private static PacketQuery Question(string source, string target, int port)
    {
        Assert.True(PacketEndpoint.TryParse(source, out var from));
        Assert.True(PacketEndpoint.TryParse(target, out var to));
        return new PacketQuery(from, to, PacketProtocol.Tcp, (ushort)port, false);
    }
}
