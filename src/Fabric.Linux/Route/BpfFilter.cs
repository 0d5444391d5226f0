using System.Runtime.InteropServices;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>A BPF program on a link's ingress or egress, as <c>tc filter</c> lists it. Programs that are attached with tcx are no filters.</summary>
/// <param name="Name">The name that its loader gave it.</param>
/// <param name="Info">Its priority and protocol.</param>
public sealed record BpfFilter(int LinkIndex, bool IsEgress, string Name, uint Handle, uint Info);

/// <summary>Lists and deletes <see cref="BpfFilter"/>s (struct tcmsg, TCA_* and TCA_BPF_*, linux/pkt_cls.h).</summary>
public static class BpfFilters
{
    private const ushort Delete = 45, Get = 46;
    private const ushort KindAttribute = 1, Options = 2, NameOption = 7;
    private const uint Ingress = 0xfffffff2, Egress = 0xfffffff3;
    private const int HeaderLength = 20;
    private const string Kind = "bpf";

    public static IReadOnlyList<BpfFilter> ListBpfFilters(this RouteNetlink host, int linkIndex) =>
    [
        .. ((uint[])[Ingress, Egress]).SelectMany(parent => host.Socket.List($"list filters of link {linkIndex}", Get,
            writer => writer.Put(new Header { Index = linkIndex, Parent = parent }), body => Parse(body, parent))),
    ];

    /// <summary>Deletes a filter, if it still exists.</summary>
    public static void DeleteFilter(this RouteNetlink host, BpfFilter filter)
    {
        var batch = new NetlinkBatch();
        var writer = batch.Add(Delete, 0, $"delete filter {filter.Name} of link {filter.LinkIndex}", isIgnorable: e => e.IsNotFound);
        writer.Put(new Header { Index = filter.LinkIndex, Handle = filter.Handle, Parent = filter.IsEgress ? Egress : Ingress, Info = filter.Info });
        writer.Text(KindAttribute, Kind);
        host.Execute(batch);
    }

    private static BpfFilter? Parse(ReadOnlySpan<byte> body, uint parent)
    {
        if (body.Length < HeaderLength)
            return null;
        var header = MemoryMarshal.Read<Header>(body);
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        var isBpf = false;
        while (attributes.Next())
        {
            if (attributes.Type == KindAttribute)
                isBpf = attributes.Text() == Kind;
            if (attributes.Type != Options || !isBpf)
                continue;
            var options = attributes.Nested();
            while (options.Next())
            {
                if (options.Type == NameOption)
                    return new BpfFilter(header.Index, parent == Egress, options.Text(), header.Handle, header.Info);
            }
        }
        return null;
    }

    /// <summary><c>struct tcmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Header
    {
        public uint FamilyAndPadding;
        public int Index;
        public uint Handle;
        public uint Parent;
        public uint Info;
    }
}
