using System.Runtime;
using Fabric.Linux;
using Microsoft.Extensions.Hosting;

namespace Fabric.Node.Agent;

/// <summary>Returns free heap memory to the kernel: after the start, and after a burst of work.</summary>
internal sealed class MemoryTrimmer(TimeProvider time) : BackgroundService
{
    /// <summary>The delay after which an agent has normally joined the Akka cluster.</summary>
    private static readonly TimeSpan StartupDelay = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    /// <summary>The heap growth that justifies a GC pause of tens of milliseconds. A larger heap pauses longer, so it must have grown by a quarter.</summary>
    private const long MinGrowthBytes = 16 << 20;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Delay(StartupDelay, time, stoppingToken);
        var retainedBytes = Collect();
        await ProcessMemory.ReleaseAsync(time, stoppingToken);
        using var timer = new PeriodicTimer(CheckInterval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            // An idle agent allocates so little that the GC would not run, and so not release memory, for hours.
            if (GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes > retainedBytes + Math.Max(MinGrowthBytes, retainedBytes / 4))
            {
                retainedBytes = Collect();
                await ProcessMemory.ReleaseAsync(time, stoppingToken);
            }
        }
    }

    /// <returns>The heap size that the GC retains.</returns>
    private static long Collect()
    {
        GCSettings.LargeObjectHeapCompactionMode = GCLargeObjectHeapCompactionMode.CompactOnce;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes;
    }
}
