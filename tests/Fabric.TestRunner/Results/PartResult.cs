namespace Fabric.TestRunner;

internal enum Outcome
{
    Passed,
    Failed,
    Skipped,
}

/// <param name="Detail">Why it failed or was skipped.</param>
internal sealed record TestResult(string Name, Outcome Outcome, TimeSpan Duration = default, string Detail = "");

/// <summary>What a part's run has shown. A failure that is no test, such as a crash or a leftover, counts as a failed one.</summary>
internal sealed record PartResult(int Passed, int Failed, int Skipped, TimeSpan Duration, DateTimeOffset Ended)
{
    public static PartResult Of(IReadOnlyList<TestResult> tests, TimeSpan duration, DateTimeOffset ended) => new(
        tests.Count(test => test.Outcome == Outcome.Passed), tests.Count(test => test.Outcome == Outcome.Failed),
        tests.Count(test => test.Outcome == Outcome.Skipped), duration, ended);

    public bool IsGreen => Failed == 0 && Passed > 0;
}
