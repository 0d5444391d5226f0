using System.Diagnostics;

namespace Fabric.Lab;

/// <summary>Waiting is always for a condition, and always bounded.</summary>
public static class LabWait
{
    /// <summary>The deadline of a wait that names none.</summary>
    public static readonly TimeSpan DefaultDeadline = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Blocks the calling thread until <paramref name="condition"/> holds; throws <see cref="LabException"/> naming
    /// <paramref name="what"/> when it still does not at the deadline.
    /// </summary>
    public static void Until(Func<bool> condition, string what, TimeSpan? deadline = null) =>
        Task.Run(() => UntilAsync(() => Task.FromResult(condition()), what, deadline)).GetAwaiter().GetResult();

    /// <summary>
    /// Completes once <paramref name="condition"/> holds; throws <see cref="LabException"/> naming <paramref name="what"/> when it still does not at the
    /// deadline. Blocks no thread.
    /// </summary>
    public static async Task UntilAsync(
        Func<Task<bool>> condition,
        string what,
        TimeSpan? deadline = null,
        CancellationToken cancellation = default)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            var (asked, waited) = (Stopwatch.GetTimestamp(), Stopwatch.GetElapsedTime(began));
            if (await condition())
                return;
            // Only a check that began after the deadline counts: a busy machine may have held up the one before.
            if (waited > (deadline ?? DefaultDeadline))
                throw new LabException($"waiting until {what}", 0, "the deadline passed");
            using var pause = new PeriodicTimer(PauseAfter(waited, Stopwatch.GetElapsedTime(asked)));
            await pause.WaitForNextTickAsync(cancellation);
        }
    }

    /// <summary>Many conditions start a process or read a whole journal, so frequent checks delay what is waited for.</summary>
    /// <returns>An eighth of the time so far, up to 100 ms. After an expensive check it is twice what that took, up to a second.</returns>
    private static TimeSpan PauseAfter(TimeSpan waited, TimeSpan lastCheck) =>
        TimeSpan.FromMilliseconds(Math.Max(Math.Clamp(waited.TotalMilliseconds / 8, 5, 100), Math.Min(2 * lastCheck.TotalMilliseconds, 1_000)));
}
