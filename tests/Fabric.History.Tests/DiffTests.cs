using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

public sealed class DiffTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;
    private static readonly DiffScope s_all = new(null, null, FlowsOnly: false);
    private static readonly PersistenceId s_bridge = Bridge.Id("fab0");

    [Fact]
    public async Task Changes_are_grouped_by_root_cause()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await sample.Node.ProgramAsync(61_000);
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var diff = await NodeDifference.ComputeAsync(history, new EventBound(4, null), null, s_all, s_none);

        Assert.Equal(
            [
                ("attachment requested for pod default/web-0", "port,address,flow"), ("tunnel to node-b opened", "peer"),
                ("detach requested: CNI DEL", "port,address"), ("", "flow"),
            ],
            diff.Groups.Select(g => (g.Cause?.Text.Split(" on network")[0].Split(": VTEP")[0] ?? "", string.Join(',', g.Changes.Select(c => c.Kind)))));
        Assert.Equal((4, 19), (diff.From.Ordering, diff.To.Ordering));
    }

    [Fact]
    public async Task The_order_of_the_moments_does_not_matter_and_the_same_moment_has_no_difference()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var back = await NodeDifference.ComputeAsync(history, new EventBound(17, null), new EventBound(16, null), s_all, s_none);
        var none = await NodeDifference.ComputeAsync(history, new EventBound(17, null), new EventBound(17, null), s_all, s_none);

        Assert.Equal(("added", "peer", "node-b"), Assert.Single(back.Groups).Changes.Select(c => (c.Change, c.Kind, c.Name)).Single());
        Assert.Empty(none.Groups);
    }

    [Fact]
    public async Task Pods_created_and_deleted_between_the_moments_are_counted()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var before = sample.Node.State.Ordering;
        foreach (var name in new[] { "aaaa/eth0", "bbbb/eth0" })
        {
            var brief = AttachmentId.Parse(name);
            await sample.Node.HappenAsync(s_bridge, "r9", 70_000, new BridgeEvent.OfPortTaken(brief, new OfPort(80), false));
            await sample.Node.HappenAsync(s_bridge, "r9", 70_001, new BridgeEvent.OfPortFreed(brief, new OfPort(80), SampleNode.Start));
        }
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var diff = await NodeDifference.ComputeAsync(history, new EventBound(before, null), null, s_all, s_none);

        Assert.Empty(diff.Groups);
        Assert.Equal(2, diff.TransientPods);
    }

    [Fact]
    public async Task A_scope_filters_the_changes()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await sample.Node.ProgramAsync(61_000);
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        Assert.Equal(["port", "address", "flow"], await KindsAsync(new DiffScope("default/web-0", null, false)));
        Assert.Equal(["peer"], await KindsAsync(new DiffScope(null, new NodeName("node-b"), false)));
        Assert.Equal(["flow", "flow"], await KindsAsync(new DiffScope(null, null, true)));

        async Task<string[]> KindsAsync(DiffScope scope) =>
            [.. (await NodeDifference.ComputeAsync(history, new EventBound(4, null), null, scope, s_none)).Groups
                .SelectMany(g => g.Changes).Select(c => c.Kind)];
    }
}
