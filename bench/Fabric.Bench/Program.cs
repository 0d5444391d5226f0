using System.Globalization;
using System.Runtime.InteropServices;
using Fabric.Bench;
using Fabric.Lab;

CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;

// The agents and the lab are removed when the process exits, which a signal alone would not wait for.
using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => Environment.Exit(1));
using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => Environment.Exit(1));

var words = args.Where(word => word != "--smallest").ToList();
var jsonPath = Option("--json");
int[] pods = [.. (Option("--pods") ?? Scale.Of("0,100,250", "0")).Split(',').Select(int.Parse)];
int[] millions = [.. (Option("--millions") ?? Scale.Of("1,10", "1")).Split(',').Select(int.Parse)];
int[] nodes = [.. (Option("--nodes") ?? Scale.Of("5000", "200")).Split(',').Select(int.Parse)];
var build = Option("--build") ?? (Scale.IsSmallest ? LabCheckout.Out : null);
var rounds = int.Parse(Option("--rounds") ?? Scale.Of("60", "2"));
var journals = Option("--journals");
var kinds = Option("--kinds")?.Split(',');
int[] counts = [.. (Option("--objects") ?? Scale.Of("1000,10000", "10,100")).Split(',').Select(int.Parse)];
var into = Option("--into");
if (words is ["journals"] && into is not null)
{
    Console.WriteLine($"{await MadeUpCluster.Large.WriteAsync(into):n0} events of 200 nodes in {Path.GetFullPath(into)}/*/journal.db");
    return 0;
}
if (words is [WhatIfRun.Command])
{
    await WhatIfRun.ServeAsync();
    return 0;
}

// One class per benchmark; each adds rows to the table, and nothing is asserted.
var benchmarks = new (string Name, bool NeedsLab, Func<Results, Task> Run)[]
{
    ("journal", false, JournalBenchmark.RunAsync),
    ("history", false, results => HistoryBenchmark.RunAsync(results, millions, Math.Max(1, rounds / 6))),
    ("page", false, results => PageBenchmark.RunAsync(results, journals, Math.Max(1, rounds / 12))),
    ("records", false, TrafficBenchmark.QueryAsync),
    ("scale", false, ScaleBenchmark.RunAsync),
    ("addresses", false, AddressesBenchmark.RunAsync),
    ("objects", false, results => ObjectsBenchmark.RunAsync(results, kinds, counts)),
    ("store", false, StoreTrafficBenchmark.RunAsync),
    ("nodes", false, NodeObjectsBenchmark.RunAsync),
    ("agents", false, AgentsBenchmark.RunAsync),
    ("linux", true, results => LinuxBenchmark.RunAsync(results, rounds)),
    ("attach", true, results => AttachBenchmark.RunAsync(results, pods, rounds)),
    ("burst", true, results => BurstBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("pools", true, results => IpPoolBenchmark.RunAsync(results, rounds)),
    ("flows", true, results => FlowBenchmark.RunAsync(results, Math.Max(1, rounds / 6))),
    ("policies", true, results => PolicyBenchmark.RunAsync(results, rounds)),
    ("sync", true, results => SyncBenchmark.RunAsync(results, rounds)),
    ("dns", true, results => DnsBenchmark.RunAsync(results, Math.Max(1, rounds / 4))),
    ("lookups", true, results => LookupBenchmark.RunAsync(results, rounds)),
    ("services", true, results => ServiceBenchmark.RunAsync(results, rounds)),
    ("datapath", true, results => DatapathBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("routing", true, results => RoutingBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("encryption", true, results => EncryptionBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("bgp", true, results => BgpBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("sockets", true, results => SocketBenchmark.RunAsync(results, rounds)),
    ("traffic", true, results => TrafficBenchmark.ConnectAsync(results, Math.Max(1, rounds / 20))),
    ("conntrack", true, results => ConntrackBenchmark.RunAsync(results, build, Math.Max(1, rounds / 6))),
    ("counts", true, KernelCountsBenchmark.RunAsync),
    ("instructions", true, results => InstructionBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("recovery", true, results => RecoveryBenchmark.RunAsync(results, Math.Max(1, rounds / 12))),
    ("mesh", true, MeshBenchmark.RunAsync),
    ("cluster", true, results => LargeClusterBenchmark.RunAsync(results, nodes, rounds)),
    ("memory", true, results => MemoryBenchmark.RunAsync(results, rounds)),
    ("diagnosis", true, results => DiagnosisBenchmark.RunAsync(results, rounds)),
    ("what-if", false, results => new WhatIfBenchmark(results).RunAsync()),
    ("archive-year", false, results => new ArchiveYearBenchmark(results).RunAsync()),
    ("archive", true, results => new ArchiveBenchmark(results, rounds).RunAsync()),
    ("churn", true, ChurnBenchmark.RunAsync),
    ("compare", true, results => build is null
        ? Task.FromException(new ArgumentException("compare needs --build FOLDER, where the other build's fabric-node and fabric-cni are"))
        : CompareBenchmark.RunAsync(results, build, pods, rounds)),
    ("start", true, results => StartBenchmark.RunAsync(results, Math.Max(1, rounds / 6))),
};
if (words.Count == 0 || words.Any(w => w != "all" && !benchmarks.Any(b => b.Name == w)))
    return Usage();
if (words.Contains("datapath"))
    words.Add("counts");
var results = new Results();
foreach (var benchmark in benchmarks.Where(b => words.Contains(b.Name) || (words.Contains("all") && (b.Name != "compare" || Scale.IsSmallest))))
{
    if (benchmark.NeedsLab && LabRequirements.Missing is { } missing)
    {
        Results.Progress($"{benchmark.Name}: skipped, {missing}");
        continue;
    }
    Results.Progress($"{benchmark.Name} …");
    await benchmark.Run(results);
}
results.Print();
if (jsonPath is not null)
    results.Write(jsonPath);
return 0;

string? Option(string name)
{
    var at = words.IndexOf(name);
    if (at < 0 || at + 1 >= words.Count)
        return null;
    var value = words[at + 1];
    words.RemoveRange(at, 2);
    return value;
}

int Usage()
{
    Console.Error.WriteLine($"usage: Fabric.Bench all | {string.Join(" | ", benchmarks.Select(b => b.Name))} [--pods 0,100,250] [--millions 1,10] "
        + "[--nodes 5000] [--kinds claims,bgp] [--objects 1000,10000] [--rounds 60] [--smallest] [--build FOLDER] [--journals FOLDER] [--json PATH]");
    Console.Error.WriteLine("       Fabric.Bench journals --into FOLDER    writes the journals of a made-up cluster: 200 nodes, 10,000 pods, a million events");
    return 2;
}
