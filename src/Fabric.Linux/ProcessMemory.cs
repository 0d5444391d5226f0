using Fabric.Linux.Interop;

namespace Fabric.Linux;

/// <summary>This process's resident memory.</summary>
public static class ProcessMemory
{
    /// <summary>Releases malloc(3)'s free heap memory to the kernel. Takes some milliseconds.</summary>
    /// <param name="time">Not used; part of the released signature.</param>
    public static Task ReleaseAsync(TimeProvider time, CancellationToken cancellationToken) => Task.Run(TrimHeap, cancellationToken);

    private static void TrimHeap()
    {
        try
        {
            _ = Libc.TrimHeap(0);
        }
        catch (EntryPointNotFoundException)
        {
            // Only glibc has malloc_trim. musl retains little freed memory anyway.
        }
    }
}
