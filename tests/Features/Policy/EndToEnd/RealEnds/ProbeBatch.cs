using System.Diagnostics;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>Runs cases side by side until they agree with their verdicts.</summary>
/// <param name="prepare">Runs before each attempt.</param>
internal sealed class ProbeBatch(Servers servers, Func<Case, Verdict> verdictOf, Func<Task> prepare)
{
    /// <summary>A larger burst would overflow the sockets of the userspace datapath.</summary>
    private const int Burst = 12;

    private static readonly TimeSpan s_burstTimeout = TimeSpan.FromMilliseconds(50), s_answerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Long enough for a second SYN.</summary>
    private static readonly TimeSpan s_silence = TimeSpan.FromMilliseconds(1200);

    /// <summary>Flows follow a change a moment later, so a wrong case is repeated. The denied ones must all be silent in the same attempt.</summary>
    /// <returns>The cases that are still wrong at the deadline, with what they did.</returns>
    public async Task<Dictionary<Case, string>> RunAsync(IReadOnlyList<Case> cases, TimeSpan deadline)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            var isLast = Stopwatch.GetElapsedTime(began) > deadline;
            await prepare();
            var faults = await AttemptAsync(cases);
            if (faults.Count == 0 || isLast)
                return faults;
            cases = [.. cases.Where(drawn => faults.ContainsKey(drawn) || !verdictOf(drawn).IsAllowed)];
        }
    }

    private static async Task WaitAsync(IEnumerable<Probe> probes, TimeSpan timeout) =>
        await Task.WhenAll(probes.Select(probe => probe.Completion)).WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task<Dictionary<Case, string>> AttemptAsync(IReadOnlyList<Case> cases)
    {
        using var stop = new CancellationTokenSource();
        var probes = new List<Probe>();
        // The denied cases begin first and end last, so they have had at least the time that the allowed ones needed.
        foreach (var burst in cases.OrderBy(drawn => verdictOf(drawn).IsAllowed).Chunk(Burst))
        {
            probes.AddRange(burst.Select(drawn => new Probe(drawn, stop.Token)));
            await WaitAsync(probes[^burst.Length..], s_burstTimeout);
        }
        await Task.WhenAll(WaitAsync(probes, s_silence), WaitAsync(probes.Where(probe => verdictOf(probe.Case).IsAllowed), s_answerTimeout));
        await stop.CancelAsync();
        await Task.WhenAll(probes.Select(probe => probe.Completion));
        return probes.Select(probe => (probe.Case, Fault: probe.FaultAgainst(verdictOf(probe.Case), servers)))
            .Where(result => result.Fault is not null).ToDictionary(result => result.Case, result => result.Fault!);
    }
}
