using Fabric.History;
using Fabric.History.Tests;
using Fabric.Ui.Journals;
using Fabric.Ui.Reach;

namespace Fabric.Ui.Tests.Reach;

public sealed class MomentTraceTests
{
    [Fact]
    public async Task A_pod_that_later_moved_to_a_new_node_is_traced_where_it_ran()
    {
        var clock = new WrittenClock();
        await using var old = await WrittenNode.MakeAsync(2, clock);
        await old.AttachAsync("default/web");
        await old.AttachAsync("default/db");
        var moment = clock.Now;
        await old.AttachAsync("default/other");
        // Its name sorts first.
        await using var joined = await WrittenNode.MakeAsync(1, clock);
        await joined.AttachAsync("default/db");
        await using var source = await UiFixture.OpenAsync(joined.Path, old.Path);
        var cluster = new ClusterIndex(source);
        Assert.True(PacketEndpoint.TryParse("default/web", out var from));
        Assert.True(PacketEndpoint.TryParse("default/db", out var to));

        var result = await MomentTrace.RunAsync(cluster, new PacketQuery(from, to, PacketProtocol.Tcp, 5432, false), moment, CancellationToken.None);

        Assert.Equal("delivered to pod default/db on node-b, and answered", result.Verdict);
    }
}
