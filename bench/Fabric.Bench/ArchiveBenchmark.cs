using System.Diagnostics;
using System.Globalization;
using Fabric.Archive;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>What the history server costs an agent, and how long a question about a deleted node takes as the archive grows.</summary>
internal sealed class ArchiveBenchmark(Results results, int rounds)
{
    private const double Mebi = 1024 * 1024;
    private const string Address = "198.19.255.200", Gone = "gone";

    private static readonly int s_pods = Scale.Of(30, 2), s_nodes = Scale.Of(200, 2), s_hours = Scale.Of(7 * 24, 2);

    public async Task RunAsync()
    {
        if (KubernetesCluster.Missing is { } missing)
        {
            Results.Progress($"archive: skipped, {missing}");
            return;
        }
        using FabricNode home = new(), plain = home.AddPeer(), gone = home.AddPeer();
        await using var cluster = new KubernetesCluster(home.Underlay);
        var (storage, tls) = (home.NewFolder("archive"), LabHistoryCertificates.Create(home.NewFolder("tls")));
        home.Underlay.ConnectOutside(Address);
        string[] arguments = ["--storage", storage, "--tls-dir", tls.Server, "--retention", "100d", "--address", $"{Address}:9445", "--metrics-address", $"{Address}:9446"];
        using var server = Process.Start(new ProcessStartInfo(Binaries.HistoryServer, arguments) { RedirectStandardOutput = true })!;
        try
        {
            cluster.Install();
            foreach (var (node, name) in new[] { (home, "home"), (plain, "plain"), (gone, Gone) })
            {
                cluster.Register(node, name);
                node.Options.AddRange(node == plain ? [] : ["--history-server", $"https://{Address}", "--history-tls-dir", tls.Agent]);
                node.StartAgent();
            }
            await MeasureAgentsAsync(cluster, gone, plain);
            gone.Agent.Terminate();
            cluster.Server.Kubectl("delete", "node", Gone);
            MeasureQuestions(home, storage);
            server.Refresh();
            results.Add(new ResultRow("the server's peak resident set", "MiB", server.PeakWorkingSet64 / Mebi, null, null, "", 500));
        }
        finally
        {
            server.Kill();
        }
    }

    /// <summary>Gives further nodes a segment in each of some past hours. Their records are never read, so they have none.</summary>
    private static void Fill(string storage, int firstHour, int hours)
    {
        Results.Progress($"  writing {s_nodes * hours:n0} segments");
        var now = SegmentId.HourOf(DateTimeOffset.UtcNow);
        Parallel.For(0, s_nodes * hours, number =>
        {
            var hour = now.AddHours(-firstHour - number / s_nodes);
            var id = new SegmentId(new NodeName($"other-{number % s_nodes}"), now.AddDays(-100), hour, hour.AddHours(1));
            using var writer = new SegmentWriter();
            var file = new FileInfo(Path.Combine(storage, id.Key));
            file.Directory!.Create();
            File.WriteAllBytes(file.FullName, writer.Finish(new SegmentHeader(id, new NodeIdentity($"{id.Node}", [], []), [], false, [], [], [])).Bytes);
        });
    }

    /// <summary>On both nodes, each pod pings another one every few seconds.</summary>
    private async Task MeasureAgentsAsync(KubernetesCluster cluster, FabricNode uploading, FabricNode plain)
    {
        var pods = new[] { uploading, plain }.SelectMany(node =>
            Enumerable.Range(0, s_pods).Select(number => cluster.AddPod(node, $"{cluster.NameOf(node)}-{number}", "web"))).ToList();
        await SendAsync(Scale.Seconds(30));
        var (began, before) = (Stopwatch.GetTimestamp(), uploading.Agent.ProcessorTime - plain.Agent.ProcessorTime);
        await SendAsync(Scale.Seconds(Math.Min(120, rounds * 4)));
        var share = (uploading.Agent.ProcessorTime - plain.Agent.ProcessorTime - before) / Stopwatch.GetElapsedTime(began);
        results.Add(new ResultRow($"an agent with {s_pods} pods: more processor time", "%", 100 * share, null, null, "", 1));
        results.Add(new ResultRow("  more memory", "MiB", (uploading.Agent.ResidentBytes - plain.Agent.ResidentBytes) / Mebi, null, null, "", 5));

        async Task SendAsync(TimeSpan time)
        {
            for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(Scale.Seconds(3)))
            {
                foreach (var (index, pod) in pods.Index())
                    pod.Sandbox.Pings($"{pods[index ^ 1].Address}");
            }
        }
    }

    private void MeasureQuestions(FabricNode home, string storage)
    {
        LabWait.Until(() => Ask().Contains("has had no pod since", StringComparison.Ordinal), "the archive answers", TimeSpan.FromMinutes(2));
        var alone = Measure().Median.TotalMilliseconds;
        foreach (var (first, hours) in new[] { (0, s_hours), (s_hours, 9 * s_hours) })
        {
            Fill(storage, first, hours);
            var (times, days) = (Measure(), ((first + hours) / 24.0).ToString("0.#", CultureInfo.InvariantCulture));
            results.Add(new ResultRow($"why over an hour, among {s_nodes} deleted nodes and {days} days", "ms",
                times.Median.TotalMilliseconds, times.P99.TotalMilliseconds, alone, "with one deleted node", null));
        }

        Samples Measure()
        {
            var times = new Samples();
            for (var round = 0; round < Math.Min(rounds, 10); round++)
            {
                var began = Stopwatch.GetTimestamp();
                if (Ask() is var answer && !answer.Contains("has had no pod since", StringComparison.Ordinal))
                    throw new InvalidOperationException($"fabric why answered: {answer}");
                times.Add(began);
            }
            return times;
        }

        string Ask() => LabCommand.Run(
            "sh", "-c", "\"$@\" 2>&1 || true", "-", Binaries.Cli, "why", $"{Gone}-0", $"{Gone}-1", "-n", KubernetesCluster.Namespace, "--admin-socket", home.AdminSocket);
    }
}
