using Fabric.Lab;
using static Fabric.EndToEnd.PolicyWords;

namespace Fabric.EndToEnd;

/// <summary>Policies and real packets: nine pods on three nodes, TCP and UDP, IPv4 and IPv6.</summary>
[Trait("Feature", "policies")]
public sealed class NetworkPolicyTests(PolicyMatrixLab lab) : IClassFixture<PolicyMatrixLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    /// <summary>How long a packet may take that is expected to come. Those that are not are waited for as long.</summary>
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromMilliseconds(250);

    /// <summary>Every sixth scenario, so that the quick tier has some of each kind.</summary>
    public static TheoryData<string> Scenarios => [.. PolicyScenarios.All.Where((_, index) => index % 6 == 0).Select(s => s.Name)];

    public static TheoryData<string> RemainingScenarios => [.. PolicyScenarios.All.Select(s => s.Name).Except<string>(Scenarios)];

    [SkippableTheory]
    [Trait("Tier", "all")]
    [MemberData(nameof(RemainingScenarios))]
    public Task Exactly_what_policies_allow_gets_through_in_the_remaining_scenarios(string scenario) => Exactly_what_policies_allow_gets_through(scenario);

    [SkippableTheory]
    [MemberData(nameof(Scenarios))]
    [Trait("Tier", "release")]
    public Task Exactly_what_policies_allow_gets_through(string scenario) => lab.TestAsync(async () =>
    {
        try
        {
            foreach (var step in PolicyScenarios.All.Single(s => s.Name == scenario).Steps)
            {
                await step.Change(lab);
                await MustBecomeAsync(Reach.Parse(step.Expected));
            }
        }
        finally
        {
            await lab.ClearAsync();
        }
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_policy_ends_the_connections_that_it_forbids_and_no_others() => lab.TestAsync(async () =>
    {
        await MustBecomeAsync(Reach.Everything);
        using var forbidden = await lab["y/b"].ConnectAsync(lab["x/a"], 80);
        using var allowed = await lab["z/c"].ConnectAsync(lab["x/a"], 80);
        Assert.True(await PolicyPodProbe.EchoesAsync(forbidden, Long));
        try
        {
            lab.Apply(Manifest("x", "it", "{ podSelector: {}, ingress: [{ from: [{ namespaceSelector: { matchLabels: { ns: z } } }] }] }"));
            await LabWait.UntilAsync(async () => !await PolicyPodProbe.EchoesAsync(forbidden, AnswerWithin), "the connection ends", Long);
            for (var i = 0; i < 20; i++)
                Assert.True(await PolicyPodProbe.EchoesAsync(allowed, Long));
        }
        finally
        {
            await lab.ClearAsync();
        }
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_node_always_reaches_its_own_pods() => lab.TestAsync(async () =>
    {
        try
        {
            await Rules("{ podSelector: {}, policyTypes: [Ingress, Egress] }", "").Change(lab);
            await MustBecomeAsync(Reach.Parse("to x/*: none; from x/*: none"));
            foreach (var pod in Reach.Names.Select(n => lab[$"x/{n}"]))
            {
                pod.Pod.Node.Namespace.MustPing(pod.Pod.Address, $"{pod.Name} from its node");
                var other = lab.Nodes.First(n => n != pod.Pod.Node);
                Assert.False(other.Namespace.Pings(pod.Pod.Address), $"{pod.Name} from another node");
            }
        }
        finally
        {
            await lab.ClearAsync();
        }
    });

    /// <summary>Asks until everything is as expected, and then once more for everything at the same time.</summary>
    private async Task MustBecomeAsync(Reach expected)
    {
        var everything = (from f in lab.Pods from t in lab.Pods where f != t from s in Reach.Services select (From: f, To: t, Service: s)).ToArray();
        // What must change shows when the policy has arrived. The others would only be asked in vain until then.
        var pending = everything
            .Where(q => expected.Allows(q.From.Name, q.To.Name, q.Service) != lab.Known.Allows(q.From.Name, q.To.Name, q.Service)).ToArray();
        var began = TimeProvider.System.GetTimestamp();
        var within = AnswerWithin;
        while (true)
        {
            var isWhole = pending.Length == 0;
            var asked = isWhole ? everything : pending;
            var answers = await Task.WhenAll(asked.Select(q => q.From.ReachesAsync(q.To, q.Service, within)));
            pending = [.. asked.Where((q, i) => answers[i] != expected.Allows(q.From.Name, q.To.Name, q.Service))];
            if (isWhole && pending.Length == 0)
            {
                lab.Known = expected;
                return;
            }
            if (TimeProvider.System.GetElapsedTime(began) > Long)
                Assert.Fail(expected.Describe(pending.Select(q => (q.From.Name, q.To.Name, q.Service)).ToHashSet()));
            // On a busy machine an answer may take longer than that.
            if (isWhole)
                within *= 2;
        }
    }
}
