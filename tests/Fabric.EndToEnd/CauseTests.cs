using Fabric.History;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

public sealed class CauseLab() : EndToEndLab(2);

/// <summary>Why things are as they are, asked of the journal of a real agent while it runs.</summary>
[Trait("Tier", "release")]
public sealed class CauseTests(CauseLab lab) : IClassFixture<CauseLab>
{
    private static readonly CancellationToken None = CancellationToken.None;

    [SkippableFact]
    public Task A_pods_flow_leads_back_to_its_ADD_and_a_peers_to_its_membership() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        await LabWait.UntilAsync(async () => (await node.StateAsync()).Tunnels.Count == 1, "the nodes know each other");
        using var pod = await node.AddPodAsync();
        var block = (await node.StateAsync()).Tunnels.Values.Single().PodCidrs[0];
        await WhenRecordedAsync(node, $"ip,nw_dst={block}");
        await WhenRecordedAsync(node, $"ip,nw_src={pod.Address}");

        var ofPod = (await FindAsync(node, $"ip,nw_src={pod.Address}")).Findings[0];
        var ofPeer = (await FindAsync(node, $"ip,nw_dst={block}")).Findings[0];

        Assert.Equal($"pod default/{pod.ContainerId}", ofPod.OwnerName);
        Assert.Equal("flow", ofPod.Chain.Links[0].Entity.Kind);
        Assert.StartsWith("attachment requested", ofPod.Chain.Origin!.Text, StringComparison.Ordinal);
        Assert.Equal(new ObjectRef("Pod", "default", pod.ContainerId, pod.StaticUid, ""), ofPod.Chain.Origin.Object);
        Assert.Equal(["flow", "tunnel", "mesh", "membership"], ofPeer.Chain.Links.Select(l => l.Entity.Kind));
        Assert.Contains(lab.Second.Lab.Name, ofPeer.Chain.Origin!.Text, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task The_details_of_a_failed_ADD_lead_to_what_was_tried() => lab.TestAsync(async () =>
    {
        using var pod = lab.First.NewPod();
        var refused = (await (pod.Call("ADD") with { Extra = """{"runtimeConfig":{"ips":["192.0.2.7"]}}""" }).RunAsync()).MustFail(109);
        var request = new CorrelationId(refused.Details["correlation ".Length..]);
        await lab.First.WaitForEventAsync<PortEvent.Detached>(_ => true, "what was tried is undone");

        await using var history = await NodeHistory.OpenAsync(lab.First.JournalPath, None);
        var timelines = new Timelines(history);
        var attachment = Assert.Single(await timelines.FindAttachmentsAsync(request, None));
        var run = Assert.Single(await timelines.ListAttemptsAsync(attachment, None), r => r.Correlation == request);

        Assert.Equal(pod.ContainerId, attachment.Container.Value);
        Assert.Contains("192.0.2.7", run.Failure, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task A_timeline_tells_what_kernel_and_Open_vSwitch_took() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        await WhenRecordedAsync(lab.First, $"ip,nw_src={pod.Address}");
        await using var history = await NodeHistory.OpenAsync(lab.First.JournalPath, None);
        var run = Assert.Single(
            await new Timelines(history).ListAttemptsAsync(new AttachmentId(new ContainerId(pod.ContainerId), new InterfaceName("eth0")), None));

        Assert.Null(run.Failure);
        Assert.Equal(["requested", "interface", "port", "ready"],
            run.Stages.Select(s => s.Name).Where(n => n is not ("address" or "ofport" or "flows confirmed")));
        Assert.Contains("flows confirmed", run.Stages.Select(s => s.Name));
        Assert.All(run.Stages, s => Assert.InRange(s.DurationMs, 0, run.Milliseconds));
    });

    /// <summary>Flows are recorded beside the ADD that they are for.</summary>
    private static Task WhenRecordedAsync(EndToEndNode node, string query) =>
        LabWait.UntilAsync(async () => (await FindAsync(node, query)).Findings.Length > 0, $"the flows with {query} are recorded");

    private static async Task<FlowFindings> FindAsync(EndToEndNode node, string query)
    {
        await using var history = await NodeHistory.OpenAsync(node.JournalPath, None);
        return await new FlowFinder(history).FindAsync(FlowQuery.Parse(query), await history.StateAtAsync((EventBound?)null, None), None);
    }
}
