using Fabric.Diagnosis;

namespace Fabric.Cli.Tests;

/// <summary>A Deployment's new pod refuses the port that its Service forwards to.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class RolloutTests : WorkloadIncidentTestBase
{
    private const string SameRevision = "api-5c7d9f8b64-q8w2z";

    [Theory]
    [InlineData(NewRevision, 60, "changed the port on which its server listens.")]
    [InlineData(NewRevision, 5, "changed the port on which its server listens, or the server is still starting.")]
    public async Task A_new_revision_that_listens_on_another_port_is_named(string pod, int ageSeconds, string cause)
    {
        var answer = await ReplaceAndAskAsync(pod, ageSeconds, new Diagnosis.Listener(9090, ListenerScope.All));

        Assert.Contains($"A rollout of shop/api {cause}", answer, StringComparison.Ordinal);
        Assert.Contains($"The earlier pod shop/{FormerPod} accepted port 5432.", answer, StringComparison.Ordinal);
        Assert.Contains("kubectl rollout undo deployment -n shop api", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_revision_that_listens_nowhere_is_not_said_to_have_changed_its_port()
    {
        var answer = await ReplaceAndAskAsync(NewRevision, 60);

        Assert.Contains("The server in the new pods of shop/api does not start", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_further_pod_of_the_same_revision_is_no_rollout()
    {
        var answer = await ReplaceAndAskAsync(SameRevision, 60, new Diagnosis.Listener(9090, ListenerScope.All));

        Assert.Contains("nothing listens", answer, StringComparison.Ordinal);
        Assert.DoesNotContain("rollout", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_scan_of_its_sockets_the_server_is_not_said_to_be_down()
    {
        await ReplaceServerAsync(NewRevision, 60, listeners: null);

        Assert.Contains("changed the port on which its server listens, or", (await AskAsync("deploy/web", "svc/db")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_DaemonSets_recreated_pod_is_no_rollout()
    {
        await ReplaceServerAsync("api-q8w2z", 60, [new(9090, ListenerScope.All)], formerPod: "api-k2x4v");

        var answer = (await AskAsync("deploy/web", "svc/db")).Stdout;

        Assert.Contains("nothing listens", answer, StringComparison.Ordinal);
        Assert.DoesNotContain("rollout", answer, StringComparison.Ordinal);
    }

    private async Task<string> ReplaceAndAskAsync(string pod, int ageSeconds, params Diagnosis.Listener[] listeners)
    {
        await ReplaceServerAsync(pod, ageSeconds, listeners);
        return (await AskAsync("deploy/web", "svc/db")).Stdout;
    }
}
