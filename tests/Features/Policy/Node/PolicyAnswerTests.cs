using System.Globalization;
using System.Net;
using System.Text.Json;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests;

/// <summary>What the admin socket says of policies, now and at an earlier moment.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyAnswerTests
{
    private static readonly PolicyRule Rule = new(7, new PolicyRef("NetworkPolicy", "default", "web"), "ingress[0]", PolicyDirection.Ingress,
        PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null, ["pods app=db"], [new PortRange(PortRange.Tcp, 80)]);

    [Fact]
    public async Task Policies_are_told_as_they_are_and_as_they_were()
    {
        await using var admin = await RunningAdmin.StartAsync(tellsJournal: true);
        using var client = AdminClient.Connect(admin.SocketPath);
        var before = admin.Journal.LastOrdering;
        await ChangeAsync(admin, 1, new PoliciesChanged("NetworkPolicy default/web changed", [Rule], [],
            [new PeerSetChanged("pods app=db", [PolicyPeer.Parse("10.244.2.2/32")], [])], [], [new PodPolicies("default", "web-0", null, false, true, false, [new AppliedRule(7)])], []));
        var isolated = admin.Journal.LastOrdering;
        await ChangeAsync(admin, 2, new PoliciesChanged("NetworkPolicy default/web was deleted", [], [7], [], ["pods app=db"], [], ["default/web-0"]));

        var now = await GetAsync(client, "");
        var then = await GetAsync(client, string.Create(CultureInfo.InvariantCulture, $"?at=%23{isolated}"));
        var first = await GetAsync(client, string.Create(CultureInfo.InvariantCulture, $"?at=%23{before}"));

        Assert.True(now is { Pods.IsEmpty: true, Rules.IsEmpty: true, AsOf: null });
        Assert.True(first is { Pods.IsEmpty: true, AsOf.Ordering: var ordering } && ordering == before);
        var pod = Assert.Single(then.Pods);
        Assert.Equal(("web-0", true, false, 7u), (pod.Name, pod.IngressIsolated, pod.EgressIsolated, Assert.Single(pod.Rules).Id));
        var rule = Assert.Single(then.Rules);
        Assert.Equal(("NetworkPolicy default/web", "ingress[0]", "tcp/80", null), (rule.Policy.ToString(), rule.Part, Assert.Single(rule.Ports!.Value).ToString(), rule.Packets));
        Assert.Equal("10.244.2.2/32", Assert.Single(Assert.Single(then.Sets).Members).ToString());
        Assert.Equal(isolated, then.AsOf!.Ordering);
    }

    [Fact]
    public async Task A_moment_that_is_none_is_refused_with_what_is_allowed()
    {
        await using var admin = await RunningAdmin.StartAsync(tellsJournal: true);
        using var client = AdminClient.Connect(admin.SocketPath);
        using var response = await client.GetAsync($"{PolicyPaths.Policies}?at=soon");
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        var error = JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(), AdminJson.Default.AdminError)!;
        Assert.Equal(("at", "soon"), (error.Parameter, error.Value));
        Assert.Contains("#ORDERING", error.Error, StringComparison.Ordinal);
    }

    private static Task ChangeAsync(RunningAdmin admin, long number, PoliciesChanged change)
    {
        var stream = PoliciesChanged.Stream(new NodeName("node-a"));
        return admin.Node.HappenAsync(ClusterObserver.Id(stream), "-", 70_000 + (int)number, change with
        {
            Source = stream, SequenceNr = number,
        });
    }

    private static async Task<PoliciesResult> GetAsync(HttpClient client, string query) =>
        JsonSerializer.Deserialize(await client.GetStringAsync(PolicyPaths.Policies + query), PolicyResultJson.Default.PoliciesResult)!;
}
