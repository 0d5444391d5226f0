using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>A repair reaches a Service and its EndpointSlices at different moments, which must not change the cause of the past failure.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class RepairedServiceTests : WorkloadIncidentTestBase
{
    [Fact]
    public async Task The_other_familys_earlier_endpoint_is_not_the_cause()
    {
        var otherFamily = new EndpointRecord(IpAddress.Parse("fd00::5"), EndpointState.Ready);
        await BreakAsync(DbService);
        await RecordServiceAsync(DbService, otherFamily);
        Clock.Pass(TimeSpan.FromMilliseconds(100));
        await RecordServiceAsync(DbService, otherFamily, Ready(Flow.Target));

        Assert.Contains("Service shop/db has no ready endpoint", await AskLaterAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("app=db,tier=backend", true)]
    [InlineData("app=cache", false)]
    public async Task A_refused_ADD_is_the_cause_only_if_the_Service_selects_its_pod(string labels, bool isCause)
    {
        await BreakAsync(DbService);
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { RefusedPods = [new RefusedPod(Clock.Now, "shop", "db-1", labels, "no address is free")] });
        Clock.Pass(TimeSpan.FromSeconds(10));
        await RecordServiceAsync(DbService, Ready(Flow.Target));

        Assert.Equal(isCause, (await AskLaterAsync()).Contains("Fabric on node-a refuses to give its pod a network", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_repaired_selector_is_not_the_cause()
    {
        await BreakAsync(DbService with { Selector = "app=db,tier=backend" });
        await RecordServiceAsync(DbService with { Selector = "app=db" });
        Clock.Pass(TimeSpan.FromMilliseconds(100));
        await RecordServiceAsync(DbService with { Selector = "app=db" }, Ready(Flow.Target));

        Assert.Contains("no pod for its selector app=db,tier=backend.", await AskLaterAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("app=db,tier=backend", """{"op": "replace", "path": "/spec/selector", "value": {"app":"db"}}""")]
    [InlineData("app=db", "kubectl get pods -n shop --show-labels")]
    public async Task The_former_selector_is_offered_only_if_its_change_took_the_endpoints(string selector, string remedy)
    {
        await BreakAsync(DbService with { Selector = selector });

        Assert.Contains(remedy, await AskLaterAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pod_that_was_unready_only_at_its_start_is_not_called_unready()
    {
        await RecordPodAsync(pod => pod with { IsUnready = true });
        await RecordPodAsync(pod => pod);
        await BreakAsync(DbService with { Selector = "app=sql" });

        Assert.Contains("belongs to shop/db-0.\n", await AskLaterAsync(), StringComparison.Ordinal);
    }

    private async Task BreakAsync(ServiceRecord service)
    {
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        PassMinutes(1);
        await RecordServiceAsync(service);
        PassMinutes(2);
    }

    private async Task<string> AskLaterAsync()
    {
        PassMinutes(1);
        return (await AskAsync("deploy/web", "svc/db", "--verbose")).Stdout;
    }
}
