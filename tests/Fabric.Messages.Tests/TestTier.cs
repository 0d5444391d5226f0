namespace Fabric.Messages.Tests;

/// <summary>How many seeds or random cases a test runs. <c>make test</c> sets <c>TEST_TIER=quick</c>; everything else runs them all.</summary>
internal static class TestTier
{
    private const int QuickDivisor = 50;

    private const int QuickMinimum = 3;

    public static bool IsQuick { get; } = Environment.GetEnvironmentVariable("TEST_TIER") == "quick";

    /// <summary>In the quick tier a fiftieth of <paramref name="all"/>, but at least three.</summary>
    public static int Cases(int all) => IsQuick ? Math.Min(all, Math.Max(QuickMinimum, all / QuickDivisor)) : all;
}
