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
    /// <summary>Of all its processes, including daemons and guests. Unlike the duration, it hardly depends on what ran beside it.</summary>
    public TimeSpan ProcessorTime { get; init; }

    /// <summary>The commit that was tested, followed by <c>-dirty</c> if the checkout had changes; null outside of a repository.</summary>
    public string? Commit { get; init; }

    public static PartResult Of(IReadOnlyList<TestResult> tests, TimeSpan duration, DateTimeOffset ended) => new(
        tests.Count(test => test.Outcome == Outcome.Passed), tests.Count(test => test.Outcome == Outcome.Failed),
        tests.Count(test => test.Outcome == Outcome.Skipped), duration, ended);

    public bool IsGreen => Failed == 0 && Passed > 0;
}
