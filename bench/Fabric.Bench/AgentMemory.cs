using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>Runs a node's agent in a memory cgroup, as in a container, and samples its working set. Create it before the agent starts.</summary>
internal sealed class AgentMemory : IAsyncDisposable
{
    private const double Mebi = 1024 * 1024;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly LabMemoryCgroup _cgroup = new();
    private readonly List<Sample> _samples = [];
    private readonly FabricNode _node;
    private readonly Timer _timer;

    public AgentMemory(FabricNode node)
    {
        _node = node;
        // A file's pages are charged to the cgroup that reads them first. With an uncached copy that is the agent's, as after a reboot.
        var folder = node.NewFolder("programs");
        foreach (var program in (string[])[Binaries.Node, Binaries.Cni])
        {
            var copy = Path.Combine(folder, Path.GetFileName(program));
            File.Copy(program, copy);
            LabCommand.Run("dd", $"of={copy}", "oflag=nocache", "conv=notrunc,fdatasync", "count=0");
        }
        (node.Launcher, node.Program) = (_cgroup.Launcher, Path.Combine(folder, "fabric-node"));
        _timer = new Timer(_ => TakeSample(), null, Interval, Interval);
    }

    /// <summary>Adds the medians since a time, and the peak since the agent's first start.</summary>
    public void Report(Results results, string measure, DateTimeOffset since, double? goal)
    {
        lock (_samples)
        {
            var steady = _samples.FindAll(sample => sample.At >= since);
            Add($"{measure}: working set", Median(sample => sample.WorkingSet), goal);
            Add("  anonymous", Median(sample => sample.Anonymous));
            Add("  active page cache", Median(sample => sample.ActivePageCache));
            Add("  peak of the working set", _samples.Max(sample => sample.WorkingSet));
            Add("  resident set at the end", _node.Agent.ResidentBytes);

            long Median(Func<Sample, long> amount) => steady.Select(amount).Order().ElementAt(steady.Count / 2);
        }

        void Add(string name, long bytes, double? limit = null) => results.Add(new ResultRow(name, "MiB", Math.Round(bytes / Mebi, 1), null, null, "", limit));
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        _cgroup.Dispose();
    }

    private void TakeSample()
    {
        try
        {
            lock (_samples)
                _samples.Add(new Sample(DateTimeOffset.UtcNow, _cgroup.WorkingSet, _cgroup.Anonymous, _cgroup.ActivePageCache));
        }
        catch (IOException)
        {
            // The run was interrupted, and the lab's cleanup has removed the cgroup.
        }
    }

    private sealed record Sample(DateTimeOffset At, long WorkingSet, long Anonymous, long ActivePageCache);
}
