using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Reach;

namespace Fabric.Ui.Tests.Reach;

public sealed class VerdictPeriodTests
{
    private static readonly DateTimeOffset s_start = new(2026, 5, 4, 2, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Periods_are_contiguous_up_to_the_end_of_the_journals()
    {
        var answer = Answer(wasAnswered: true, Flip(10, false), Flip(30, true));

        var periods = VerdictPeriod.Of(answer, s_start.AddMinutes(60));

        Assert.Equal([(0, 10, true), (10, 30, false), (30, 60, true)], periods.Select(s => (Minutes(s.From), Minutes(s.To), s.IsReachable)));
        Assert.Same(answer.Flips[0], VerdictPeriod.Containing(periods, s_start.AddMinutes(12)).StartedBy);
        Assert.Null(VerdictPeriod.Containing(periods, s_start.AddMinutes(5)).StartedBy);
    }

    [Fact]
    public void A_fault_with_an_unknown_start_creates_no_period()
    {
        var periods = VerdictPeriod.Of(Answer(wasAnswered: true, Flip(10, false) with { WasTransient = true }), s_start.AddMinutes(60));

        Assert.Equal((0, 60, true), (Minutes(periods[0].From), Minutes(periods[0].To), Assert.Single(periods).IsReachable));
    }

    private static WhyResult Answer(bool wasAnswered, params WhyFlip[] flips) =>
        new("", s_start, "before", wasAnswered, "now", flips is [.., var last] ? last.IsRecovery : wasAnswered, true, 5, [.. flips], []);

    private static WhyFlip Flip(int minute, bool isForBetter) =>
        new(s_start.AddMinutes(minute), new NodeName("node-a"), minute, isForBetter, false, false, "", CauseChain.Empty, null, null);

    private static int Minutes(DateTimeOffset time) => (int)(time - s_start).TotalMinutes;
}
