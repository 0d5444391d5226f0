namespace Fabric.Cni;

/// <summary>Reads and writes complete buffers on file descriptors, and retries after EINTR.</summary>
internal static unsafe class Descriptors
{
    /// <summary>Reads until end of file. Returns null if there are more than <paramref name="limit"/> bytes. Never throws.</summary>
    /// <param name="errno">The error of read(2), in which case the result is null; otherwise 0.</param>
    public static byte[]? ReadAll(int descriptor, int limit, out int errno)
    {
        var bytes = new byte[8192];
        var length = 0;
        errno = 0;
        while (true)
        {
            if (length == bytes.Length)
                Array.Resize(ref bytes, bytes.Length * 2);
            nint count;
            fixed (byte* start = bytes)
                count = Libc.Read(descriptor, start + length, (nuint)(bytes.Length - length));
            if (count < 0)
            {
                if (Libc.Errno == Libc.EINTR)
                    continue;
                errno = Libc.Errno;
                return null;
            }
            if (count == 0)
            {
                Array.Resize(ref bytes, length);
                return bytes;
            }
            length += (int)count;
            if (length > limit)
                return null;
        }
    }

    /// <summary>Writes all of <paramref name="bytes"/> to a blocking descriptor. Returns the errno, or 0.</summary>
    public static int WriteAll(int descriptor, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            nint count;
            fixed (byte* start = bytes)
                count = Libc.Write(descriptor, start, (nuint)bytes.Length);
            if (count < 0)
            {
                if (Libc.Errno == Libc.EINTR)
                    continue;
                return Libc.Errno;
            }
            bytes = bytes[(int)count..];
        }
        return 0;
    }

    /// <summary>Waits until the descriptor is ready; false once the deadline has passed.</summary>
    public static bool WaitUntilReady(int descriptor, short events, Deadline deadline)
    {
        while (true)
        {
            var poll = new Libc.PollDescriptor { Descriptor = descriptor, Events = events };
            var ready = Libc.Poll(&poll, 1, deadline.RemainingMs);
            if (ready > 0)
                return true;
            if (ready == 0 && deadline.HasExpired)
                return false;
        }
    }

    public static void Sleep(int milliseconds) => _ = Libc.Poll(null, 0, milliseconds);
}
