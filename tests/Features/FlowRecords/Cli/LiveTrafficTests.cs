using Fabric.FlowRecords;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Cli.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class LiveTrafficTests
{
    [Fact]
    public void A_connection_is_shown_once_although_its_nodes_report_it_in_different_rounds()
    {
        ClusterTraffic[] rounds = [Round(2, 2), Round(3, 2), Round(3, 3), Round(3, 5)];
        Assert.Equal([1, 0, 2], rounds.Zip(rounds.Skip(1), LiveTraffic.Delta).Select(growth => growth.Records.Sum(r => r.Counts.Connections)));
    }

    private static ClusterTraffic Round(int atSource, int atTarget) =>
        ClusterTraffic.Of([new(A, [Record(Direct, atSource)], 0, [], []), new(B, [Record(Direct, atTarget, B)], 0, [], [])], [], TrafficFilter.All);
}
