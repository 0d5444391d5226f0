using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

[Trait("Feature", "diagnosis")]
public sealed class NodeClocksTests
{
    private static readonly NodeName s_asked = NodeName.Parse("node-a"), s_other = NodeName.Parse("node-b");

    [Theory]
    [InlineData(0, 90, 0, "ahead of that of node-a")]
    [InlineData(0, -90, 0, "behind that of node-a")]
    [InlineData(0, 3, 0, null)]
    [InlineData(90, 90, 0, null)]
    [InlineData(0, 20, 30, null)]
    public void A_clock_is_reported_only_if_it_certainly_differs_from_the_asked_nodes(int askedOffset, int otherOffset, int delaySeconds, string? warning)
    {
        var (clocks, now) = (new NodeClocks(), DateTimeOffset.UnixEpoch.AddDays(1));
        clocks.Add(s_asked, now.AddSeconds(askedOffset), new Period(now, now));
        clocks.Add(s_other, now.AddSeconds(otherOffset), new Period(now, now.AddSeconds(delaySeconds)));

        var gaps = clocks.Gaps(s_asked).ToList();

        if (warning is null)
            Assert.Empty(gaps);
        else
            Assert.Matches($"^Node node-b: its clock is .* {warning},", Assert.Single(gaps).Text);
    }
}
