using Fabric.Linux.Interop;

namespace Fabric.Linux.State;

/// <summary>What a file system can hold (statvfs(3)).</summary>
/// <param name="Bytes">Without the blocks that are reserved for root.</param>
/// <param name="Inodes">0 if the file system has no fixed number.</param>
/// <param name="FreeInodes">Those that a user other than root can still use.</param>
public readonly record struct FileSystemSize(long Bytes, long Inodes, long FreeInodes)
{
    /// <summary>Reads the size of the file system that has a path.</summary>
    /// <exception cref="SystemCallException">There is no such path, or it can't be reached.</exception>
    public static unsafe FileSystemSize Of(string path)
    {
        // struct statvfs has 14 fields of 64 bits.
        var fields = stackalloc ulong[14];
        if (Libc.StatFileSystem(path, fields) < 0)
            throw SystemCallException.FromLastError($"read the size of the file system of {path}");
        var (blockBytes, blocks, reservedBlocks) = (fields[1], fields[2], fields[3] - fields[4]);
        return new FileSystemSize(long.CreateSaturating((UInt128)blockBytes * (blocks - reservedBlocks)),
            long.CreateSaturating(fields[5]), long.CreateSaturating(fields[7]));
    }
}
