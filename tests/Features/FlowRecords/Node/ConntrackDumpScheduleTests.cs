using Fabric.FlowRecords.Agent;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class ConntrackDumpScheduleTests
{
    [Theory]
    [InlineData(1, true, false, 10)]
    [InlineData(150, true, false, 30)]
    [InlineData(600, true, false, 60)]
    [InlineData(2000, true, false, 100)]
    [InlineData(1, false, false, 2)]
    [InlineData(600, false, false, 30)]
    [InlineData(600, true, true, 6)]
    public void A_slow_listing_is_repeated_less_often(int tookMilliseconds, bool hasEvents, bool isQuery, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), ConntrackDumpSchedule.Interval(TimeSpan.FromMilliseconds(tookMilliseconds), hasEvents, isQuery));
}
