using Bunit;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Ui.Why;

namespace Fabric.Ui.Tests.Why;

[Trait("Feature", "diagnosis")]
public sealed class DiagnosisCardTests
{
    [Fact]
    public async Task An_outage_comes_first_and_a_port_scan_is_one_line()
    {
        var clock = new WrittenClock();
        await using var node = await WrittenNode.MakeAsync(1, clock);
        await node.AttachAsync("shop/web");
        await node.AttachAsync("shop/db");
        var flow = new TrafficFlow(Flows.Pod("web", "10.244.1.11", node.Name), Flows.Pod("db", "10.244.1.12", node.Name), PortRange.Tcp, 5432);
        Record(TrafficOutcome.Established, 1, flow);
        Record(TrafficOutcome.Refused, 2, Enumerable.Range(8060, 40).Select(port => flow with { Port = (ushort)port }));
        Record(TrafficOutcome.Refused, 100, flow with { Port = 9000 });
        Record(TrafficOutcome.Refused, 1, flow);
        await using var source = await UiFixture.OpenAsync(node.Path);
        await using var context = new BunitContext();
        UiFixture.Register(context.Services, source);

        var card = context.Render<DiagnosisCard>(parameters => parameters.Add(p => p.IsOfCluster, true));

        card.WaitForAssertion(() => Assert.Equal("Port scans: shop/web → shop/db (40 ports).", card.Find("li").TextContent));
        Assert.Equal(["tcp/5432.", "tcp/9000."], card.FindAll("summary").Select(summary => summary.TextContent.Trim().Split(' ')[^1]));
        Assert.Equal("✗ 2 ongoing failures", card.Find("h2").TextContent);
        Assert.Equal(["shop/web → shop/db (tcp/5432)", "shop/web → shop/db (tcp/9000)"], card.FindAll("summary strong").Select(pair => pair.TextContent));

        void Record(TrafficOutcome outcome, long count, params IEnumerable<TrafficFlow> flows)
        {
            clock.Pass(TimeSpan.FromMinutes(1));
            var outcomes = TrafficOutcomes.Of(outcome, new OutcomeCount(count, clock.Now, clock.Now));
            using var writer = TrafficWriter.Open(TrafficFile.PathForJournal(node.Path));
            writer.Write([.. flows.Select(each => Flows.Record(each, count, node.Name, clock.Now) with { Outcomes = outcomes })], [], clock.Now);
        }
    }
}
