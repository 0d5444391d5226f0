using System.Runtime;
using Fabric.Linux;
using Microsoft.Extensions.Hosting;

namespace Fabric.Node.Agent;

/// <summary>Returns free heap memory to the kernel: after the start, and after a burst of work.</summary>
internal sealed class UnusedMemory(TimeProvider time) : BackgroundService
{
    /// <summary>By then, an agent has joined the others.</summary>
    private static readonly TimeSpan Start = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMinutes(1);

    /// <summary>What is worth a pause of some tens of milliseconds. A larger heap pauses for longer, so it must have grown by a quarter.</summary>
    private const long Much = 16 << 20;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Delay(Start, time, stoppingToken);
        var kept = Collect();
        await ProcessMemory.ReleaseAsync(time, stoppingToken);
        using var looks = new PeriodicTimer(BetweenLooks, time);
        while (await looks.WaitForNextTickAsync(stoppingToken))
        {
            // An idle agent allocates so little that the collector would not run, and so give nothing back, for hours.
            if (GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes > kept + Math.Max(Much, kept / 4))
            {
                kept = Collect();
                await ProcessMemory.ReleaseAsync(time, stoppingToken);
            }
        }
    }

    /// <returns>What the collector keeps.</returns>
    private static long Collect()
    {
        GCSettings.LargeObjectHeapCompactionMode = GCLargeObjectHeapCompactionMode.CompactOnce;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes;
    }
}
