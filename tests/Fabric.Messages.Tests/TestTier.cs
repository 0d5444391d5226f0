namespace Fabric.Messages.Tests;

/// <summary>How many seeds or random cases a test runs. <c>make test</c> sets <c>TEST_TIER=quick</c>; everything else runs them all.</summary>
internal static class TestTier
{
    private const int QuickDivisor = 20;

    private const int QuickMinimum = 5;

    /// <summary>In the quick tier a twentieth of <paramref name="all"/>, but at least five.</summary>
    public static int Cases(int all) =>
        Environment.GetEnvironmentVariable("TEST_TIER") == "quick" ? Math.Min(all, Math.Max(QuickMinimum, all / QuickDivisor)) : all;
}
