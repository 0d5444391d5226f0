namespace Fabric.TestRunner.Tests;

public sealed class ReportTests
{
    private const string Trx = """
        <TestRun xmlns="http://microsoft.com/schemas/VisualStudio/TeamTest/2010"><Results>
          <UnitTestResult testName="A.BTests.Passes" outcome="Passed" duration="00:01:05.5" />
          <UnitTestResult testName="A.BTests.Skips(x: 1.5)" outcome="NotExecuted"><Output><StdOut>needs root</StdOut></Output></UnitTestResult>
          <UnitTestResult testName="A.BTests.Skips(x: 2.5)" outcome="NotExecuted"><Output><StdOut>needs root</StdOut></Output></UnitTestResult>
          <UnitTestResult testName="A.BTests.Fails" outcome="Failed">
            <Output><ErrorInfo><Message>1 &lt; 2</Message><StackTrace>at Here()</StackTrace></ErrorInfo></Output>
          </UnitTestResult>
          <UnitTestResult testName="A.BTests.Hangs" outcome="Timeout" />
        </Results></TestRun>
        """;

    [Fact]
    public void A_part_shows_each_failure_whole_and_equal_skips_once()
    {
        var tests = TrxFile.Parse(Trx);
        var result = PartResult.Of(tests, tests[0].Duration, default) with { ProcessorTime = TimeSpan.FromSeconds(20) };

        Assert.Equal("""
            part                         1 passed, 2 failed, 2 skipped (1:05, CPU 0:20)
              skipped 2 of A.BTests: needs root
              FAILED A.BTests.Fails
                1 < 2
                at Here()
              FAILED A.BTests.Hangs
            """, Report.Of("part", result, tests).TrimEnd());
    }

    [Fact]
    public void The_slowest_five_are_shown_and_all_that_exceed_their_budget()
    {
        var timings = Enumerable.Range(1, 8).Select(i => new Timing($"p{i}", TimeSpan.FromMinutes(i), TimeSpan.FromMinutes(i == 2 ? 1 : 20)));

        var lines = Report.Slowest("PARTS", timings).TrimEnd().Split('\n');

        Assert.Equal(["PARTS", "p8", "p7", "p6", "p5", "p4", "p2"], lines.Select(line => line.Split(' ')[^1]));
        Assert.Equal("2:00  1:00    over  p2", lines[^1]);
    }

    [Fact]
    public void The_status_names_the_gates_shards_that_failed_or_are_missing()
    {
        var green = new PartResult(1, 0, 0, default, default);
        ShardStatus[] shards = [Shard("green", green, true), Shard("failed", green with { Failed = 1 }, true), Shard("missing", null, true), Shard("night", null, false)];

        Assert.Equal("The release gate still needs: failed, missing", Report.Gate(shards).Trim());
        Assert.Empty(Report.Gate([shards[0], shards[3]]));

        static ShardStatus Shard(string name, PartResult? result, bool isInGate) => new(name, "", default, result, isInGate, null);
    }

    [Fact]
    public void A_part_that_only_skips_is_not_green() => Assert.False(new PartResult(0, 0, 4, default, default).IsGreen);
}
