using System.Diagnostics;

namespace Fabric.Bench;

internal static class Waiting
{
    private static readonly TimeSpan Within = TimeSpan.FromMinutes(5);

    /// <param name="interval">Between two checks; 100 ms unless given.</param>
    /// <returns>How long it took.</returns>
    public static async Task<TimeSpan> UntilAsync(Func<bool> holds, string what, TimeSpan? interval = null)
    {
        var waited = Stopwatch.StartNew();
        while (!holds())
        {
            if (waited.Elapsed > Within)
                throw new TimeoutException($"after {Within.TotalMinutes:0} min it is not true that {what}");
            await Task.Delay(interval ?? TimeSpan.FromMilliseconds(100));
        }
        return waited.Elapsed;
    }
}
