using System.Text;
using System.Text.Json;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.WhatIf;

namespace Fabric.Bench;

/// <summary>What <c>fabric what-if</c> costs for a chart of 200 objects and one of 2,000, against a week of 200 nodes with 6,000 pods.</summary>
/// <remarks>
/// The nodes of a cluster read their records in parallel, so the total has the time of one node. Only that node, which has the most flows, has a file.
/// The same code reduces the other nodes' answers from the sums that their files would yield. All answers pass through their JSON, but through no network.
/// The objects come over HTTP from the API server of the tests, which counts only in the elapsed time.
/// </remarks>
internal sealed class WhatIfBenchmark(Results results)
{
    private const double Mebi = 1024 * 1024;

    private static readonly ClusterLayout s_layout = new(Scale.Of(200, 20));
    private static readonly MadeUpChart s_chart = new(s_layout);

    public async Task RunAsync()
    {
        var now = DateTimeOffset.UtcNow;
        var week = new MadeUpWeek(s_layout, s_chart, now.AddTicks(-(now.Ticks % TimeSpan.TicksPerHour)));
        Results.Progress($"  creating {s_layout.Nodes} nodes and {s_layout.Pods:n0} pods");
        await using var server = await ApiServer.StartAsync(CreateObjects(week), ApiServerOptions.Plain, TimeProvider.System);
        var folder = Directory.CreateTempSubdirectory("fab-t-bench-");
        try
        {
            var job = new WhatIfJob(folder.FullName, s_layout.Nodes, week.Start, []);
            await File.WriteAllTextAsync(job.Kubeconfig, Kubeconfig.Of(server, "any"));
            Results.Progress("  writing a node's week");
            var records = week.Write(NameOf(WhatIfJob.NodeWithFile), job.Records);
            Results.Progress($"  it has {records:n0} hourly records");
            var small = Measure(week, job, s_layout.Apps / 10, baseline: null);
            Measure(week, job, s_layout.Apps, small);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static NodeName NameOf(int node) => new(ClusterLayout.NodeName(node));

    private static ApiState CreateObjects(MadeUpWeek week)
    {
        var state = ApiState.Start(TimeProvider.System, tracksOwners: false);
        foreach (var node in Enumerable.Range(0, s_layout.Nodes))
            state.LoadText(ObjectManifests.Node(ClusterLayout.NodeName(node), ClusterLayout.NodeAddress(node), ClusterLayout.PodCidr(node)));
        foreach (var ns in Enumerable.Range(0, s_layout.Namespaces))
            state.LoadText(ObjectManifests.Namespace(ClusterLayout.NamespaceName(ns), ClusterLayout.TeamName(ns)));
        foreach (var app in Enumerable.Range(0, s_layout.Apps))
        {
            state.LoadText(s_chart.Installed(app));
            Allocate(ClusterLayout.NamespaceOf(app), ClusterLayout.AppName(app), ClusterLayout.ClusterIp(app));
        }
        state.LoadText($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: kube-dns, namespace: kube-system}
            spec: {selector: {app: {{MadeUpWeek.DnsApp}} }, ports: [{port: 53, protocol: UDP}]}
            """);
        Allocate("kube-system", "kube-dns", MadeUpWeek.DnsClusterIp);
        var addresses = Enumerable.Range(0, s_layout.Nodes).ToDictionary(NameOf, ClusterLayout.NodeAddress);
        foreach (var pod in week.LivePods)
        {
            state.LoadText(ObjectManifests.Pod(pod.Namespace!, pod.Pod!, $"{pod.Node}", pod.Workload!));
            Patch("pods", pod.Namespace!, pod.Pod!, ObjectManifests.PodStatus($"{pod.Address}", addresses[pod.Node!.Value]), "status");
        }
        return state;

        void Allocate(string ns, string name, string address) =>
            Patch("services", ns, name, $$"""{"spec": {"clusterIP": "{{address}}", "clusterIPs": ["{{address}}"]} }""", null);

        void Patch(string plural, string ns, string name, string merge, string? subresource) => state.Patch(
            state.Find("", "v1", plural)!, ns, name, new PatchRequest(PatchRequest.Merge, Encoding.UTF8.GetBytes(merge)), subresource, WriteOptions.None);
    }

    /// <summary>Without this, an evaluation that skips its work would look fast.</summary>
    private static void CheckBreaks(WhatIfResult result, int apps)
    {
        string[] expected = [.. s_chart.Breaks(apps).Select(route => $"{Effect.Break} {route}")];
        string[] found = [.. result.Findings.Where(finding => finding.Effect != Effect.Opened).Select(finding => $"{finding.Effect} {finding.Route()}")];
        string[] wrong = [.. expected.Except(found).Select(text => $"not found: {text}"), .. found.Except(expected).Select(text => $"not expected: {text}")];
        if (wrong.Length > 0)
            throw new InvalidOperationException($"{wrong.Length} findings of what-if are wrong:\n{string.Join('\n', wrong.Take(20))}");
    }

    /// <param name="apps">How many applications the chart has.</param>
    /// <param name="baseline">The costs for a tenth of them; null to compare with the absolute goals.</param>
    private WhatIfCosts Measure(MadeUpWeek week, WhatIfJob job, int apps, WhatIfCosts? baseline)
    {
        job = job with { Namespaces = [.. Enumerable.Range(0, apps).Select(ClusterLayout.NamespaceOf).Distinct()] };
        File.WriteAllText(job.OldChart, s_chart.Render(apps, isUpgrade: false));
        File.WriteAllText(job.NewChart, s_chart.Render(apps, isUpgrade: true));
        var answers = Enumerable.Range(0, job.Nodes).Select(node =>
        {
            var answer = week.Reduce(NameOf(node), job.Query);
            job.WriteAnswer(node, answer);
            return (Requests: answer.Requests.Length, answer.Omitted, Bytes: new FileInfo(job.AnswerOf(node)).Length);
        }).ToArray();
        Results.Progress($"  the nodes answer with {answers.Sum(a => a.Requests):n0} requests in {answers.Sum(a => a.Bytes) / Mebi:n0} MiB");

        var costs = WhatIfRun.Start(job);
        var (fromFile, fromSums) = (job.ReadAnswer(WhatIfJob.NodeWithFile), answers[WhatIfJob.NodeWithFile]);
        if ((fromFile.Requests.Length, fromFile.Omitted) != (fromSums.Requests, fromSums.Omitted))
            throw new InvalidOperationException($"the node's file yields {fromFile.Requests.Length} requests, but its sums {fromSums.Requests}");
        var result = JsonSerializer.Deserialize(File.ReadAllBytes(job.Result), WhatIfJson.Default.WhatIfResult)!;
        CheckBreaks(result, apps);
        Results.Progress($"  {result.Changes.Length:n0} evaluated objects change, and {s_chart.Breaks(apps).Count()} of {result.Requests:n0} routes break");

        var (against, goal) = baseline is null ? ("", 5) : ("with a tenth of the objects", 10);
        Add($"what-if, {apps * MadeUpChart.ObjectsPerApp:n0} objects: command + one node + agent", c => c.Total.Elapsed, goal);
        Add("  the same in processor time", c => c.Total.Processor, goal);
        Add("    the command reads both charts", c => c.Chart.Processor);
        Add("    one node reads its week; all do so in parallel", c => c.Node.Processor);
        Add("    the evaluating agent", c => c.Agent.Processor);
        Add("      reads the cluster's objects", c => c.Objects.Processor);
        Add($"      decodes the answers of {job.Nodes} nodes", c => c.Answers.Processor);
        Add("      predicts", c => c.Prediction.Processor);
        results.Add(new ResultRow(
            "  peak resident set, all in one process", "MiB", Math.Round(costs.PeakBytes / Mebi), null, null, "", baseline is null ? 500 : null));
        results.Add(new ResultRow("  requests beyond the nodes' limits", "", answers.Sum(answer => answer.Omitted), null, null, "", null));
        return costs;

        void Add(string measure, Func<WhatIfCosts, TimeSpan> time, double? limit = null) => results.Add(new ResultRow(
            measure, "s", time(costs).TotalSeconds, null, baseline is null ? null : time(baseline).TotalSeconds, limit is null ? "" : against, limit));
    }
}
