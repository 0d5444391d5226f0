using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.FlowRecords;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;

namespace Fabric.Bench;

/// <summary>The measured steps of <see cref="WhatIfBenchmark"/>. They have their own process, whose time and memory exclude the API server's.</summary>
internal sealed class WhatIfRun(WhatIfJob job) : IClusterRecords
{
    public const string Command = "what-if-run";

    /// <summary>As in the native agent: no code is compiled twice, and the youngest generation has 4 MiB.</summary>
    private static readonly Dictionary<string, string> s_environment = new()
    {
        ["DOTNET_TieredCompilation"] = "0", ["DOTNET_gcConcurrent"] = "0", ["DOTNET_GCgen0MaxBudget"] = "400000", ["MALLOC_ARENA_MAX"] = "1",
    };

    private readonly List<WhatIfCost> _steps = [];
    private (long Timestamp, TimeSpan Processor) _last = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);

    public static WhatIfCosts Start(WhatIfJob job)
    {
        var output = LabCommand.Run("dotnet", [typeof(WhatIfRun).Assembly.Location, Command], s_environment,
            JsonSerializer.Serialize(job, WhatIfRunJson.Default.WhatIfJob), TimeSpan.FromMinutes(10));
        return JsonSerializer.Deserialize(output, WhatIfRunJson.Default.WhatIfCosts)!;
    }

    /// <summary>Reads a job from standard input, and writes its costs to standard output.</summary>
    public static async Task ServeAsync()
    {
        var job = JsonSerializer.Deserialize(await Console.In.ReadToEndAsync(), WhatIfRunJson.Default.WhatIfJob)!;
        using var api = Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: job.Kubeconfig), TimeProvider.System);
        // The first run compiles the code.
        await new WhatIfRun(job).MeasureAsync(api);
        GC.Collect();
        Console.WriteLine(JsonSerializer.Serialize(await new WhatIfRun(job).MeasureAsync(api), WhatIfRunJson.Default.WhatIfCosts));
    }

    Task<Fabric.WhatIf.Agent.ClusterLayout> IClusterRecords.ReadLayoutAsync()
    {
        ImmutableArray<NodeLayout> nodes =
        [
            .. Enumerable.Range(0, job.Nodes).Select(node =>
                new NodeLayout(ClusterLayout.NodeName(node), [IpAddress.Parse(ClusterLayout.NodeAddress(node))], [Cidr.Parse(ClusterLayout.PodCidr(node))])),
        ];
        var peers = nodes.Select(node => new PeerNode(node.Addresses, [node.PodCidrs[0].At(2)], [node.PodCidrs[0].At(1)]));
        return Task.FromResult(new Fabric.WhatIf.Agent.ClusterLayout([Cidr.Parse(ClusterLayout.StandInCidrs)], [], nodes, [.. peers]));
    }

    Task<ClusterRecords> IClusterRecords.ReadAsync(RequestQuery query, CancellationToken cancellationToken)
    {
        EndStep();
        if (query.Namespaces?.SetEquals(job.Namespaces) != true)
            throw new InvalidOperationException($"the nodes' answers were prepared for another query than {query.ToPath()}");
        ImmutableArray<NodeRequests> nodes = [.. Enumerable.Range(0, job.Nodes).Select(job.ReadAnswer)];
        EndStep();
        return Task.FromResult(new ClusterRecords(nodes, []));
    }

    private async Task<WhatIfCosts> MeasureAsync(IKubernetesReader api)
    {
        var proposed = await new ManifestReader("-f").AddAsync([job.NewChart], default);
        var previous = await new ManifestReader("--base").AddAsync([job.OldChart], default);
        var change = ManifestComparison.Compare("default", proposed, previous, [], []);
        var body = JsonSerializer.SerializeToUtf8Bytes(change, WhatIfJson.Default.ProposedChange);
        if (body.Length > ProposedChange.MaxBytes)
            throw new InvalidOperationException($"an agent would refuse the change, which has {body.Length:n0} bytes");
        EndStep();

        var node = new NodeName(ClusterLayout.NodeName(WhatIfJob.NodeWithFile));
        job.WriteAnswer(WhatIfJob.NodeWithFile, RequestReader.Read(job.Records, node, job.Query, DateTimeOffset.UtcNow, MadeUpWeek.IsOpen, null, default));
        EndStep();

        using var evaluator = new ChangeEvaluator(api, this, TimeProvider.System);
        var result = await evaluator.PredictAsync(JsonSerializer.Deserialize(body, WhatIfJson.Default.ProposedChange)!, job.Since, null, default);
        await File.WriteAllBytesAsync(job.Result, JsonSerializer.SerializeToUtf8Bytes(result, WhatIfJson.Default.WhatIfResult));
        EndStep();

        using var process = Process.GetCurrentProcess();
        return new WhatIfCosts(_steps[0], _steps[1], _steps[2], _steps[3], _steps[4], process.PeakWorkingSet64);
    }

    private void EndStep()
    {
        (long Timestamp, TimeSpan Processor) now = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        _steps.Add(new WhatIfCost(Stopwatch.GetElapsedTime(_last.Timestamp, now.Timestamp), now.Processor - _last.Processor));
        _last = now;
    }
}

/// <summary>The input of a <see cref="WhatIfRun"/>, and the files in its folder.</summary>
/// <param name="Namespaces">Those of the chart.</param>
internal sealed record WhatIfJob(string Folder, int Nodes, DateTimeOffset Since, ImmutableArray<string> Namespaces)
{
    /// <summary>It has a DNS server, and therefore the most flows.</summary>
    public const int NodeWithFile = 0;

    internal string Kubeconfig => Path.Combine(Folder, "kubeconfig");

    internal string Records => Path.Combine(Folder, TrafficFile.Name);

    internal string OldChart => Path.Combine(Folder, "old.yaml");

    internal string NewChart => Path.Combine(Folder, "new.yaml");

    internal string Result => Path.Combine(Folder, "result.json");

    internal RequestQuery Query => new(Since, [.. Namespaces], RequestBudget.MaxRequests);

    public string AnswerOf(int node) => Path.Combine(Folder, $"answer-{node}.json");

    public void WriteAnswer(int node, NodeRequests answer) =>
        File.WriteAllBytes(AnswerOf(node), JsonSerializer.SerializeToUtf8Bytes(answer, RequestJson.Default.NodeRequests));

    public NodeRequests ReadAnswer(int node)
    {
        using var body = File.OpenRead(AnswerOf(node));
        return JsonSerializer.Deserialize(body, RequestJson.Default.NodeRequests)!;
    }
}

internal sealed record WhatIfCost(TimeSpan Elapsed, TimeSpan Processor);

/// <param name="Chart">The command reads and compares both versions.</param>
/// <param name="Node">A node reduces its file to an answer.</param>
/// <param name="Objects">The evaluating agent lists the cluster's objects and pods, and applies the change to them.</param>
/// <param name="Answers">It decodes the answers of all nodes.</param>
/// <param name="Prediction">It evaluates the requests and encodes the result.</param>
internal sealed record WhatIfCosts(WhatIfCost Chart, WhatIfCost Node, WhatIfCost Objects, WhatIfCost Answers, WhatIfCost Prediction, long PeakBytes)
{
    internal WhatIfCost Agent => Sum(Objects, Answers, Prediction);

    internal WhatIfCost Total => Sum(Chart, Node, Agent);

    private static WhatIfCost Sum(params WhatIfCost[] costs) => costs.Aggregate((a, b) => new(a.Elapsed + b.Elapsed, a.Processor + b.Processor));
}

[JsonSerializable(typeof(WhatIfJob))]
[JsonSerializable(typeof(WhatIfCosts))]
internal sealed partial class WhatIfRunJson : JsonSerializerContext;
