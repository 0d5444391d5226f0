namespace Fabric.Policy.Tests.Oracle;

/// <summary>Draws from a seeded <see cref="Random"/>.</summary>
internal static class Chance
{
    public static bool In(this Random random, int percent) => random.Next(100) < percent;

    public static T One<T>(this Random random, IReadOnlyList<T> of) => of[random.Next(of.Count)];

    /// <summary>Some of the items, in their order, and never none.</summary>
    public static T[] Some<T>(this Random random, IReadOnlyList<T> of, int most)
    {
        var chosen = Enumerable.Range(0, of.Count).OrderBy(_ => random.Next()).Take(1 + random.Next(Math.Min(most, of.Count))).Order();
        return [.. chosen.Select(i => of[i])];
    }

    public static T[] Times<T>(this Random random, int least, int most, Func<T> make) =>
        [.. Enumerable.Range(0, random.Next(least, most + 1)).Select(_ => make())];
}
