using System.Runtime.InteropServices;

namespace Fabric.Linux.Tests;

public sealed class ProcessMemoryTests
{
    /// <summary>Below the size for which malloc(3) makes a mapping of its own.</summary>
    private const int BlockBytes = 64 * 1024;

    [Fact]
    public async Task Freed_blocks_between_used_ones_go_back_to_the_kernel()
    {
        var pairs = Enumerable.Range(0, 100).Select(_ => (Freed: Allocate(), Used: Allocate())).ToList();
        pairs.ForEach(pair => Marshal.FreeHGlobal(pair.Freed));
        Assert.InRange(pairs.Count(pair => IsResident(pair.Freed)), 75, 100);

        await ProcessMemory.ReleaseAsync(TimeProvider.System, CancellationToken.None);

        // The runtime may have reused some.
        Assert.InRange(pairs.Count(pair => IsResident(pair.Freed)), 0, 25);
        pairs.ForEach(pair => Marshal.FreeHGlobal(pair.Used));
    }

    private static nint Allocate()
    {
        var block = Marshal.AllocHGlobal(BlockBytes);
        Marshal.WriteByte(block, BlockBytes / 2, 1);
        return block;
    }

    /// <summary>Bit 63 of the entry for the block's middle page (proc_pid_pagemap(5)).</summary>
    private static bool IsResident(nint block)
    {
        using var pages = File.OpenHandle("/proc/self/pagemap");
        var entry = new byte[sizeof(long)];
        RandomAccess.Read(pages, entry, (block + BlockBytes / 2) / Environment.SystemPageSize * sizeof(long));
        return BitConverter.ToInt64(entry) < 0;
    }
}
