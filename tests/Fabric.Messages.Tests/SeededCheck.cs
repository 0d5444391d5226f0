using FsCheck;

namespace Fabric.Messages.Tests;

internal static class SeededCheck
{
    /// <summary>Checks a property with the same cases in each run; FsCheck by itself draws others.</summary>
    public static void CheckSeeded(this Property property) => Check.One(
        Config.QuickThrowOnFailure.WithReplay(new Replay(new Rnd(Number("FABRIC_SEED") ?? 1), null)).WithMaxTest((int)(Number("FABRIC_SEEDS") ?? 100)), property);

    private static ulong? Number(string variable) => ulong.TryParse(Environment.GetEnvironmentVariable(variable), out var number) ? number : null;
}
