using System.Collections.Concurrent;
using System.Globalization;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>Random traffic, places and faults, side by side. The client's own results say what <c>fabric why</c> must report.</summary>
[Trait("Tier", "all")]
[Trait("Feature", "diagnosis")]
public sealed class ClientOracleTests(OracleLab lab, ITestOutputHelper output) : IClassFixture<OracleLab>
{
    /// <summary>The kernel datapath usually runs in a guest with one slow processor.</summary>
    private const int UserspaceCases = 13, KernelCases = 6, Askers = 2;

    private readonly ConcurrentQueue<string> _failures = [];

    public static TheoryData<int> Seeds =>
        Setting("TEST_SEED") is { } seed ? [seed] : [.. Enumerable.Range(Setting("TEST_FIRST_SEED") ?? 1, Setting("TEST_SEEDS") ?? 1)];

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public Task Why_reports_a_failure_exactly_if_the_client_saw_one(int seed) => lab.TestAsync(async () =>
    {
        var cases = OracleCase.Draw(seed).Index().Where(drawn => Setting("TEST_CASE") is not { } only || drawn.Index == only).ToList();
        using var askers = new SemaphoreSlim(Askers);
        await using var noise = new OracleNoise(lab, askers);
        await noise.StartAsync();
        var options = new ParallelOptions { MaxDegreeOfParallelism = lab.Underlay.Datapath.IsKernel ? KernelCases : UserspaceCases };
        await Parallel.ForEachAsync(cases, options, async (drawn, _) =>
        {
            await using var scene = new OracleScene(lab, drawn.Item, noise);
            await PlayAsync($"TEST_SEED={seed} TEST_CASE={drawn.Index}: {drawn.Item}", drawn.Item, scene, askers);
            // Its fault is still there, and the bystanders' past covers all earlier ones.
            if (drawn.Index == cases[^1].Index)
                await Task.WhenAll(noise.Bystanders.Select(b => CheckAsync($"TEST_SEED={seed}: a bystander", () => b, b.MustReportNothingAsync)));
        });
        Assert.True(_failures.IsEmpty, string.Join("\n\n", _failures));
    });

    private static int? Setting(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private Task PlayAsync(string name, OracleCase drawn, OracleScene scene, SemaphoreSlim askers)
    {
        ClientOracle? oracle = null;
        return CheckAsync(name, () => oracle, async () =>
        {
            oracle = await scene.StartAsync(askers);
            if (drawn.HasRollout)
                await scene.RollOutAsync();
            await oracle.WorksAsync();
            if (drawn.Fault == FaultKind.None)
            {
                await oracle.MustReportNothingAsync();
                return;
            }
            scene.Break();
            await oracle.MustReportAsync(AcceptableCauses.Of(drawn));
        });
    }

    /// <summary>Lets the other cases go on after a failure, so that one run shows all.</summary>
    private async Task CheckAsync(string name, Func<ClientOracle?> oracle, Func<Task> check)
    {
        try
        {
            await check();
            output.WriteLine($"passed {name}\n  {oracle()}");
        }
        catch (Exception e)
        {
            var report = $"{name}\n  {e.Message}\n  {oracle()}";
            output.WriteLine($"FAILED {report}");
            _failures.Enqueue(report);
        }
    }
}
