using Fabric.Messages;

namespace Fabric.History.Tests;

public sealed class CauseTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task A_pod_flow_is_traced_to_its_request()
    {
        var found = await FindFlowsAsync("ip,nw_src=10.244.1.3", Story.Start.AddMilliseconds(1500));

        var finding = Assert.Single(found.Findings);
        Assert.Equal("pod default/web-0", finding.OwnerName);
        Assert.Equal(["flow", "port", "port"], finding.Chain.Links.Select(l => l.Entity.Kind));
        Assert.StartsWith("attachment requested for pod default/web-0", finding.Chain.Origin!.Text, StringComparison.Ordinal);
        Assert.Equal(new ObjectRef("Pod", "default", "web-0", "0b9a", ""), finding.Chain.Object);
        Assert.Null(finding.Chain.Missing);
    }

    [Fact]
    public async Task A_peer_flow_is_traced_to_its_membership_event()
    {
        var found = await FindFlowsAsync("ip,nw_dst=10.244.2.0/24", null);

        Assert.All(found.Findings, f => Assert.Equal("peer node-b", f.OwnerName));
        Assert.Equal(["flow", "tunnel", "mesh", "membership"], found.Findings[0].Chain.Links.Select(l => l.Entity.Kind));
        Assert.Equal("Node node-b", found.Findings[0].Chain.Object!.ToString());
    }

    [Fact]
    public async Task The_cause_of_a_flow_depends_on_the_queried_moment()
    {
        // Both pods had the same address and port number, so only the cookies of their flows differ.
        var before = await FindFlowsAsync("ip,nw_src=10.244.1.3", Story.Start.AddSeconds(30));
        var after = await FindFlowsAsync("ip,nw_src=10.244.1.3", null);
        var between = await FindFlowsAsync("ip,nw_src=10.244.1.3", Story.Start.AddSeconds(90));

        Assert.Equal("pod default/web-0", Assert.Single(before.Findings).OwnerName);
        Assert.Equal("pod default/db-0", Assert.Single(after.Findings).OwnerName);
        Assert.Empty(between.Findings);
    }

    [Fact]
    public async Task A_foreign_flow_is_explained_by_its_drift_event()
    {
        var found = await FindFlowsAsync("0xbad", null);
        var never = await FindFlowsAsync("0xabc", null);

        Assert.Empty(found.Findings);
        Assert.Contains("not one of Fabric's cookies", found.Remark, StringComparison.Ordinal);
        Assert.Contains("drift repaired", found.Drift!.Text, StringComparison.Ordinal);
        Assert.Null(never.Drift);
        Assert.Contains("the journal has no record of another program adding it either", never.Remark, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("default/db-0")]
    [InlineData("9b8a7c6d")]
    [InlineData("9b8a7c6d5e4f3a2b1c0d9e8f7a6b4f1d3f3b0c5e4b8a9d2c7e6f5a4b3c2d1e0f/eth0")]
    public async Task A_port_is_found_by_any_of_its_names(string name)
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        var past = await history.StateAtAsync((EventBound?)null, s_none);

        var byName = Assert.Single(await new PortFinder(history).FindAsync(name, past, s_none));
        var onHost = Entities.HostInterfaceName.Of(Story.Db).Value;
        var byInterface = Assert.Single(await new PortFinder(history).FindAsync(onHost, past, s_none));

        Assert.Equal(Story.Db, byName.Attachment);
        Assert.Equal(Story.Db, byInterface.Attachment);
        Assert.StartsWith("ready: ofport 64", byName.Chain.Links[0].Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_removed_port_shows_the_cause_of_its_removal()
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        var past = await history.StateAtAsync((EventBound?)null, s_none);

        var gone = Assert.Single(await new PortFinder(history).FindAsync("default/web-0", past, s_none));

        Assert.EndsWith("not attached", gone.Text, StringComparison.Ordinal);
        Assert.Equal("detach requested: CNI DEL", gone.Chain.Origin!.Text);
    }

    [Theory]
    [InlineData("10.244.1.3", "pod default/db-0's, and forwards", "attachment requested")]
    [InlineData("10.244.1.1", "the gateway of this node's block", "node node-a is up")]
    [InlineData("10.244.1.2", "the node's pod-facing address", "node node-a is up")]
    [InlineData("10.244.1.9", "free: it is in this node's block 10.244.1.0/24", "node node-a is up")]
    [InlineData("192.0.2.10", "this node's own tunnel endpoint", "node node-a is up")]
    [InlineData("192.0.2.11", "node node-b's tunnel endpoint", "node node-b is up")]
    [InlineData("10.244.2.17", "in node node-b's block 10.244.2.0/24", "node node-b is up")]
    [InlineData("10.244.77.1", "no pod has 10.244.77.1: it is in the cluster CIDR 10.244.0.0/16", null)]
    [InlineData("198.51.100.7", "outside the cluster", null)]
    public async Task An_address_is_explained(string address, string what, string? origin)
    {
        var finding = Assert.Single(await ExplainAsync(address, null));

        Assert.Contains(what, finding.Text, StringComparison.Ordinal);
        Assert.Equal(origin is null, finding.Chain.Links.IsEmpty);
        Assert.StartsWith(origin ?? "", finding.Chain.Origin?.Text ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_quarantined_address_shows_its_previous_owner()
    {
        var finding = Assert.Single(await ExplainAsync("10.244.1.3", Story.Start.AddSeconds(70)));

        Assert.Contains("is quarantined in pool/fabric-v4 until 2026-05-04T03:04:01.013Z", finding.Text, StringComparison.Ordinal);
        Assert.Equal("detach requested: CNI DEL", finding.Chain.Origin!.Text);
    }

    private static async Task<IReadOnlyList<AddressFinding>> ExplainAsync(string address, DateTimeOffset? at)
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        var past = await history.StateAtAsync(at is null ? null : new EventBound(null, at), s_none);
        return await new AddressCauses(history).ExplainAsync(IpAddress.Parse(address), past, s_none);
    }

    private static async Task<FlowFindings> FindFlowsAsync(string query, DateTimeOffset? at)
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        var past = await history.StateAtAsync(at is null ? null : new EventBound(null, at), s_none);
        return await new FlowFinder(history).FindAsync(FlowQuery.Parse(query), past, s_none);
    }
}
