using Fabric.FlowRecords;

namespace Fabric.Cli.Tests;

/// <summary>Which gaps in the evidence <c>fabric why</c> mentions.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class EvidenceGapTests : WorkloadIncidentTestBase
{
    private const string Warning = "! Node node-a: it recorded no new connections";

    private static readonly string[][] s_questions = [[], ["deploy/web", "sts/db"]];

    [Fact]
    public async Task An_agents_restart_is_shown_only_while_it_could_hide_a_failure()
    {
        Record(TrafficOutcome.Established, 3, Flow);
        Interrupt(TimeSpan.FromSeconds(8));
        await AssertWarnsAsync(true);

        PassMinutes(50);
        Record(TrafficOutcome.Established, 3, Flow);
        await AssertWarnsAsync(false);
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 3, Flow);

        await AssertWarnsAsync(false);
        Assert.Contains(Warning, (await AskAsync("--verbose")).Stdout, StringComparison.Ordinal);
        Assert.Contains(Warning[2..], (await AskAsync("-o", "json")).Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_gap_in_which_the_failure_may_have_begun_is_shown()
    {
        Record(TrafficOutcome.Established, 3, Flow);
        Interrupt(TimeSpan.FromSeconds(40));
        for (var i = 0; i < 5; i++)
        {
            Record(TrafficOutcome.Refused, 3, Flow);
            PassMinutes(4);
        }

        await AssertWarnsAsync(true);
    }

    [Fact]
    public async Task A_long_gap_is_shown_beside_the_claim_that_nothing_has_failed()
    {
        Interrupt(TimeSpan.FromMinutes(20));
        PassMinutes(30);
        Record(TrafficOutcome.Established, 3, Flow);

        Assert.Contains(Warning, (await AskAsync()).Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain(Warning, (await AskAsync("deploy/web", "sts/db")).Stdout, StringComparison.Ordinal);
    }

    private void Interrupt(TimeSpan duration)
    {
        PassMinutes(1);
        Clock.Pass(duration);
        Write(NodeA, [], new TrafficLoss(NodeA.Name, TrafficLossKind.Gap, Clock.Now - duration, Clock.Now, (long)duration.TotalSeconds));
    }

    private async Task AssertWarnsAsync(bool expected)
    {
        foreach (var question in s_questions)
        {
            var text = (await AskAsync(question)).Stdout;
            Assert.True(text.Contains(Warning, StringComparison.Ordinal) == expected, text);
        }
    }
}
