using System.Runtime.InteropServices;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>The wire form of queueing disciplines of the kind tbf (struct tcmsg, TCA_* and TCA_TBF_*, linux/pkt_sched.h).</summary>
internal static class TokenBucketMessage
{
    public const ushort New = 36, Get = 38;

    private const int HeaderLength = 20;
    private const uint Root = 0xffffffff;
    private const ushort KindAttribute = 1, Options = 2, Parameters = 1, Rate64 = 4, Burst = 6;
    private const string Kind = "tbf";
    private const byte Ethernet = 1;

    public static void WriteList(NetlinkWriter writer) => writer.Put(new Header());

    public static void WriteRoot(NetlinkWriter writer, int linkIndex) => writer.Put(new Header { Index = linkIndex, Parent = Root });

    public static void Write(NetlinkWriter writer, int linkIndex, TokenBucket bucket)
    {
        WriteRoot(writer, linkIndex);
        writer.Text(KindAttribute, Kind);
        var options = writer.BeginNest(Options);
        var parameters = new TbfOptions
        {
            Rate = new Rate { LinkLayer = Ethernet, BytesPerSecond = (uint)Math.Min(uint.MaxValue, bucket.BytesPerSecond) }, Limit = bucket.LimitBytes,
        };
        writer.Attribute(Parameters, MemoryMarshal.AsBytes(new ReadOnlySpan<TbfOptions>(in parameters)));
        if (bucket.BytesPerSecond > uint.MaxValue)
        {
            var rate = bucket.BytesPerSecond;
            writer.Attribute(Rate64, MemoryMarshal.AsBytes(new ReadOnlySpan<long>(in rate)));
        }
        writer.U32(Burst, (uint)Math.Min(uint.MaxValue, bucket.BurstBytes));
        writer.EndNest(options);
    }

    /// <summary>The rate and the limit of a tbf at a device's root; null for any other discipline.</summary>
    public static TbfQdisc? Parse(ReadOnlySpan<byte> body)
    {
        if (body.Length < HeaderLength || MemoryMarshal.Read<Header>(body) is not { Parent: Root } header)
            return null;
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        var isTokenBucket = false;
        long rate = 0, limit = 0;
        while (attributes.Next())
        {
            if (attributes.Type == KindAttribute)
                isTokenBucket = attributes.Text() == Kind;
            else if (attributes.Type == Options && isTokenBucket)
                (rate, limit) = ParseOptions(attributes.Nested());
        }
        return isTokenBucket ? new TbfQdisc(header.Index, rate, limit) : null;
    }

    private static (long Rate, long Limit) ParseOptions(NetlinkAttributes options)
    {
        long rate = 0, limit = 0, rate64 = 0;
        while (options.Next())
        {
            if (options.Type == Parameters)
            {
                var tbf = MemoryMarshal.Read<TbfOptions>(options.Value);
                (rate, limit) = (tbf.Rate.BytesPerSecond, tbf.Limit);
            }
            else if (options.Type == Rate64)
            {
                rate64 = MemoryMarshal.Read<long>(options.Value);
            }
        }
        return (rate64 > 0 ? rate64 : rate, limit);
    }

    /// <summary><c>struct tcmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Header
    {
        public uint Family;
        public int Index;
        public uint Handle;
        public uint Parent;
        public uint Info;
    }

    /// <summary><c>struct tc_ratespec</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Rate
    {
        public byte CellLog;
        public byte LinkLayer;
        public ushort Overhead;
        public short CellAlign;
        public ushort MinPacket;
        public uint BytesPerSecond;
    }

    /// <summary><c>struct tc_tbf_qopt</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct TbfOptions
    {
        public Rate Rate;
        public Rate Peak;
        public uint Limit;
        public uint Buffer;
        public uint Mtu;
    }
}

/// <summary>
/// A tbf qdisc as the kernel reports it. The burst is stored as a time and can't be compared exactly, so the limit, which includes it, is used.
/// </summary>
internal sealed record TbfQdisc(int LinkIndex, long BytesPerSecond, long LimitBytes)
{
    public bool Matches(TokenBucket bucket) => BytesPerSecond == bucket.BytesPerSecond && LimitBytes == bucket.LimitBytes;
}
