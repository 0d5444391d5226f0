namespace Fabric.Messages.Tests;

/// <summary>How many seeds or random cases a test runs. The test runner sets <c>TEST_TIER</c>; without it a test runs them all.</summary>
internal static class TestTier
{
    private static readonly string? s_name = Environment.GetEnvironmentVariable("TEST_TIER");

    public static bool IsQuick => s_name == "quick";

    /// <summary>A hundredth of <paramref name="all"/> in <c>make test</c>, and a tenth in the release gate's simulations.</summary>
    public static int Cases(int all) => s_name switch
    {
        "quick" => Math.Max(1, all / 100),
        "release" => Math.Max(Math.Min(all, 3), all / 10),
        _ => all,
    };
}
