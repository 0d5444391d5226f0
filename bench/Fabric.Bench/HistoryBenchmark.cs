using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>How long a question about the past takes, asked from a shell, of journals of several lengths.</summary>
internal static class HistoryBenchmark
{
    private static readonly int Members = Scale.Of(1000, 10);

    // An hour of a node on which a pod comes and one goes every 9 s.
    private const int Hour = 6000;

    // What takes this long is asked no more than twice: the journal is then so long that a question takes minutes.
    private static readonly TimeSpan Enough = TimeSpan.FromSeconds(30);

    private static readonly Dictionary<string, string> Environment = new() { ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin", ["HOME"] = "/root" };

    private sealed record Question(string Name, Func<long, MadeUpHistory, string[]> Arguments, int Milliseconds = 1000);

    /// <summary>Each about another random moment.</summary>
    private static readonly Question[] Questions =
    [
        new("ports --at", (at, _) => ["ports", "--at", $"#{at}"]),
        new("flows --at", (at, _) => ["flows", "--at", $"#{at}"]),
        new("ips --at", (at, _) => ["ips", "--at", $"#{at}"]),
        new("diff, 1,000 events", (at, _) => ["diff", $"#{at - 1000}", $"#{at}"]),
        new("diff, from the first hour", (at, _) => ["diff", $"#{Hour}", $"#{at}"]),
        new("events NAME", (at, made) => ["events", made.PodsAt(at).One.Name]),
        new("events --correlation", (at, made) => ["events", "--correlation", $"{made.PodsAt(at).One.Request}"]),
        new("explain port --at", (at, made) => ["explain", "port", made.PodsAt(at).One.Name, "--at", $"#{at}"]),
        new("explain ip --at", (at, made) => ["explain", "ip", $"{made.PodsAt(at).One.Address}", "--at", $"#{at}"]),
        new("explain flow --at", (at, made) => ["explain", "flow", $"ip,nw_dst={made.PodsAt(at).One.Address}", "--at", $"#{at}"]),
        new("ip history", (at, made) => ["ip", "history", $"{made.PodsAt(at).One.Address}"]),
        new("timeline", (at, made) => ["timeline", made.PodsAt(at).One.Name]),
        new("replay, 100 events", (at, _) => ["replay", "--from", $"#{at - 100}", "--until", $"#{at}"]),
        new("trace --at", (at, made) => ["trace", made.PodsAt(at).One.Name, made.PodsAt(at).Other.Name, "--at", $"#{at}"]),
        new("why, one hour", (_, made) =>
        {
            var (one, other) = made.PodsAt(made.LastOrdering);
            return ["why", one.Name, other.Name, "--since", $"#{made.LastOrdering - Hour}"];
        }, 2000),
        new("journal info", (_, _) => ["journal", "info"]),
        new("journal check", (_, _) => ["journal", "check"]),
    ];

    public static async Task RunAsync(Results results, int[] lengths, int rounds)
    {
        results.Add(new ResultRow($"members kept in the journal, {Members:n0} nodes", "kB", MembershipBytes() / 1e3, null, null, "", null));
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            await using var made = MadeUpHistory.Begin(Path.Combine(folder.FullName, "journal.db"));
            foreach (var millions in lengths.Order())
            {
                await made.GrowAsync(millions * Scale.Of(1_000_000L, 3 * Hour));
                foreach (var question in Questions)
                    Measure(results, made, question, millions, rounds, Path.Combine(folder.FullName, "answer"));
            }
        }
        finally
        {
            if (System.Environment.GetEnvironmentVariable("BENCH_KEEP") is null)
                folder.Delete(recursive: true);
            else
                Results.Progress($"kept {folder.FullName}");
        }
    }

    private static int MembershipBytes()
    {
        var membership = new Membership();
        var state = membership.Initial;
        for (var i = 0; i < Members; i++)
        {
            var (node, vtep) = (new NodeName($"node-{i:d4}.example"), IpAddress.V4(MadeUpPeers.FirstVtep(0) + (uint)i));
            state = membership.Evolve(state, new MembershipEvent.MemberJoining(
                node, $"{Guid.NewGuid()}", 7, [vtep], [vtep], "0.1.0", 1, DateTimeOffset.UtcNow, $"{Guid.NewGuid()}"));
            state = membership.Evolve(state, new MembershipEvent.MemberUp(node, 7, "its lease is renewed", DateTimeOffset.UtcNow));
        }
        return FollowedStreams.Membership.ToSnapshot(new(Membership.Id("fabric"), 2 * Members, 0, state), 1, default).Payload.Length;
    }

    private static void Measure(Results results, MadeUpHistory made, Question question, int millions, int rounds, string answer)
    {
        var times = new Samples();
        var random = new Random(millions);
        var spent = TimeSpan.Zero;
        for (var round = -1; round < rounds && (round < 1 || spent < Enough); round++)
        {
            var arguments = question.Arguments(random.NextInt64(2 * Hour, made.LastOrdering), made);
            var (code, elapsed) = ChildProcess.Run(Binaries.Cli, Environment, "/dev/null", answer, [.. arguments, "--journal", made.Path]);
            if (code != 0)
                throw new InvalidOperationException($"fabric {string.Join(' ', arguments)} ended with {code}: {File.ReadAllText(answer)}");
            spent += elapsed;
            if (round >= 0)
                times.Add(elapsed);
        }
        results.Add(new ResultRow($"{question.Name}, {millions} million events", "ms",
            times.Median.TotalMilliseconds, times.P99.TotalMilliseconds, null, "", question.Milliseconds));
    }
}
