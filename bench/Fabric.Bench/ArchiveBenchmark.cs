using System.Diagnostics;
using Fabric.Archive;
using Fabric.Archive.Agent;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>What the history server costs, and how long a question about a deleted node takes as the archive grows.</summary>
/// <param name="rounds">The node lives for 4 s each, so 900 fill the question's hour.</param>
internal sealed class ArchiveBenchmark(Results results, int rounds)
{
    private const double Mebi = 1024 * 1024;
    private const string Gone = "gone";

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
        cluster.Install();
        using var server = new BenchHistoryServer(home, cluster.Server);
        foreach (var (node, name) in new[] { (home, "home"), (plain, "plain"), (gone, Gone) })
        {
            cluster.Register(node, name);
            node.Options.AddRange(node == plain ? [] : server.AgentOptions);
            node.StartAgent();
        }

        var (began, ended) = await MeasureAgentsAsync(cluster, gone, plain);
        gone.Agent.Terminate();
        cluster.Server.Kubectl("delete", "node", Gone);
        var uploads = await MeasureStorageAsync(gone, began, ended);
        MeasureQuestions(home, server);
        await MeasureUploadsAsync(server, uploads);
    }

    /// <summary>Gives further nodes a segment in each past hour. Their records are never read, so they have none.</summary>
    private static void Fill(string storage, int nodes, int hours)
    {
        Results.Progress($"  writing the segments of {nodes:n0} nodes and {hours:n0} hours");
        var now = SegmentId.HourOf(DateTimeOffset.UtcNow);
        Parallel.For(0, nodes * hours, number =>
        {
            var hour = now.AddHours(-number / nodes);
            var id = new SegmentId(new NodeName($"other-{number % nodes}"), DateTimeOffset.UnixEpoch.AddDays(1), hour, hour.AddHours(1));
            using var writer = new SegmentWriter();
            var file = new FileInfo(Path.Combine(storage, id.Key));
            file.Directory!.Create();
            if (!file.Exists)
                File.WriteAllBytes(file.FullName, writer.Finish(new SegmentHeader(id, new NodeIdentity($"{id.Node}", [], []), [], false, [], [], [])).Bytes);
        });
    }

    /// <summary>On both nodes, each pod pings another one every few seconds.</summary>
    private async Task<(DateTimeOffset Began, DateTimeOffset Ended)> MeasureAgentsAsync(KubernetesCluster cluster, FabricNode uploading, FabricNode plain)
    {
        var pods = new[] { uploading, plain }.SelectMany(node =>
            Enumerable.Range(0, s_pods).Select(number => cluster.AddPod(node, $"{cluster.NameOf(node)}-{number}", "web"))).ToList();
        await SendAsync(Scale.Seconds(30));
        var (began, before) = (DateTimeOffset.UtcNow, uploading.Agent.ProcessorTime - plain.Agent.ProcessorTime);
        var memory = await SendAsync(Scale.Seconds(rounds * 4));
        var share = (uploading.Agent.ProcessorTime - plain.Agent.ProcessorTime - before) / (DateTimeOffset.UtcNow - began);
        results.Add(new ResultRow($"an agent with {s_pods} pods: more processor time", "%", 100 * share, null, null, "", 1));
        results.Add(new ResultRow("  more memory, on average", "MiB", memory.Average() / Mebi, null, null, "", 5));
        return (began, DateTimeOffset.UtcNow);

        async Task<List<long>> SendAsync(TimeSpan time)
        {
            var differences = new List<long>();
            for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(Scale.Seconds(5)))
            {
                foreach (var (index, pod) in pods.Index())
                    pod.Sandbox.Pings($"{pods[index ^ 1].Address}");
                differences.Add(uploading.Agent.ResidentBytes - plain.Agent.ResidentBytes);
            }

            return differences;
        }
    }

    /// <summary>Each hour has the node's state once, and then grows with its flows.</summary>
    /// <returns>The node's uploads after the first.</returns>
    private async Task<List<Segment>> MeasureStorageAsync(FabricNode node, DateTimeOffset began, DateTimeOffset ended)
    {
        var start = SegmentId.Floor(began, TimeSpan.FromMilliseconds(1));
        var export = new NodeExporter(new NodeName(Gone), Path.Combine(node.StateFolder, "journal.db"), new UploadPosition(null, start));
        var segments = new List<Segment>();
        for (var now = start.AddSeconds(10); now < ended || segments.Count < 3; now = now.AddSeconds(10))
            segments.Add((await export.ReadNextAsync(new NodeIdentity(Gone, [], []), now, default))!);
        var uploads = segments.FindAll(segment => !segment.Id.IsSelfContained);
        var growth = uploads.GroupBy(segment => SegmentId.HourOf(segment.Id.From)).Sum(hour => Segment.TryMerge([.. hour])!.Bytes.Length);
        var (state, flows) = (24 * segments[0].Bytes.Length, growth * TimeSpan.FromDays(1).TotalSeconds / (10 * uploads.Count));
        results.Add(new ResultRow("  storage for a day: its state", "MiB", state / Mebi, null, null, "", null));
        results.Add(new ResultRow($"  storage for a day: {s_pods} flows", "MiB", flows / Mebi, null, null, "", null));
        return uploads;
    }

    /// <summary>All further nodes count as deleted within the question's hour, which is the worst case: running ones would cost no request.</summary>
    private void MeasureQuestions(FabricNode home, BenchHistoryServer server)
    {
        string[] asAdmin = [Binaries.Cli, "--admin-socket", home.AdminSocket];
        LabWait.Until(() => IsAnswered(server.AsTeam), "the archive answers", TimeSpan.FromMinutes(2));
        var alone = Measure("why over an hour, about a deleted node", asAdmin, null);
        Fill(server.Storage, s_nodes, s_hours);
        Measure($"  among {s_nodes} deleted nodes and {s_hours} hours", asAdmin, alone);
        Measure("  the same by a team, with kubectl", server.AsTeam, alone);
        var peak = 0L;
        for (var question = Task.Run(() => IsAnswered(server.AsTeam)); !question.IsCompleted;)
            peak = Math.Max(peak, server.QuestionBytes);
        results.Add(new ResultRow("  the server's peak resident set, with that question", "MiB", (server.Process.PeakResidentBytes + peak) / Mebi, null, null, "", 500));
        results.Add(new ResultRow("    of which the question's", "MiB", peak / Mebi, null, null, "", null));
        Fill(server.Storage, s_nodes, 10 * s_hours);
        Measure("  with ten times the hours", asAdmin, alone);
        Fill(server.Storage, 10 * s_nodes, 3);
        Measure("  and ten times the deleted nodes", asAdmin, alone);

        double Measure(string name, string[] command, double? baseline)
        {
            var times = new Samples();
            for (var round = 0; round < Math.Min(rounds, 7); round++)
            {
                var began = Stopwatch.GetTimestamp();
                if (!IsAnswered(command))
                    throw new InvalidOperationException($"fabric why did not find the deleted node's pod: {name}");
                times.Add(began);
            }

            results.Add(new ResultRow(name, "ms", times.Median.TotalMilliseconds, null, baseline, baseline is null ? "" : "with one deleted node", null));
            return times.Median.TotalMilliseconds;
        }

        static bool IsAnswered(string[] command) => LabCommand.Run(
            "sh", ["-c", "\"$@\" 2>&1 || true", "-", .. command, "why", $"{Gone}-0", $"{Gone}-1", "-n", KubernetesCluster.Namespace])
            .Contains("has had no pod since", StringComparison.Ordinal);
    }

    /// <summary>Further nodes, each with a connection of its own, send five minutes of the real node's uploads. That includes one merge.</summary>
    private async Task MeasureUploadsAsync(BenchHistoryServer server, List<Segment> uploads)
    {
        const int Steps = 30;
        var options = new ArchiveOptions(BenchHistoryServer.Url, null, server.Tls.Agent, default);
        var agents = Enumerable.Range(0, 5 * s_nodes).Select(_ => new ServerConnection(options, null, TimeProvider.System)).ToList();
        var (start, before) = (SegmentId.HourOf(DateTimeOffset.UtcNow).AddHours(-1), server.Process.ProcessorTime);
        for (var step = 0; step <= Steps; step++)
        {
            await Parallel.ForAsync(0, agents.Count, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, token) =>
            {
                using var writer = new SegmentWriter();
                var (original, from) = (uploads[step % uploads.Count], start.AddSeconds(10 * step));
                foreach (var (key, value) in original.Records())
                    writer.Add(key, value);
                var id = new SegmentId(new NodeName($"uploader-{number}"), start, from, from.AddSeconds(10));
                await agents[number].SendAsync(ArchiveRoutes.Segment, writer.Finish(original.Header with { Id = id }).Bytes, token);
            });
        }

        var share = (server.Process.ProcessorTime - before) / TimeSpan.FromSeconds(10 * (Steps + 1));
        results.Add(new ResultRow($"the server for {agents.Count:n0} uploading nodes: processor time", "%", 100 * share, null, null, "", null));
        results.Add(new ResultRow("  its peak resident set", "MiB", server.Process.PeakResidentBytes / Mebi, null, null, "", null));
        agents.ForEach(agent => agent.Dispose());
    }
}
