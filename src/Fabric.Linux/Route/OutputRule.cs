using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>A routing rule for this host's own packets of one protocol, as <c>ip rule add iif lo ipproto P dport N lookup TABLE</c> makes it.</summary>
/// <param name="DestinationPort">0: any.</param>
public sealed record OutputRule(AddressFamily Family, uint Priority, byte IpProtocol, ushort DestinationPort, uint Table);

/// <summary>Reads and changes <see cref="OutputRule"/>s (FRA_*, linux/fib_rules.h).</summary>
public static class OutputRules
{
    private const ushort InputDevice = 3, Priority = 6, Table = 15, Origin = 21, IpProtocol = 22, DestinationPorts = 24;
    private const byte ToTable = 1, LocalTable = 255;

    /// <summary>RTPROT_KERNEL. systemd-networkd deletes all other rules that it has not made.</summary>
    private const byte Kernel = 2;

    /// <summary>Lists the rules of both families that look up a table.</summary>
    public static IReadOnlyList<OutputRule> ListOutputRules(this RouteNetlink host, uint table) => [.. ListAll(host).Where(rule => rule.Table == table)];

    /// <summary>The priorities of a family's rules, lowest first, without the rules that look up <paramref name="table"/> or the local table.</summary>
    public static IReadOnlyList<uint> ListOtherPriorities(this RouteNetlink host, AddressFamily family, uint table) =>
        [.. ListAll(host).Where(rule => rule.Family == family && rule.Table != table && rule.Table != LocalTable).Select(rule => rule.Priority).Order()];

    /// <summary>Asks the kernel by which link it would send a UDP packet to each destination, as <c>ip route get</c> does.</summary>
    /// <returns>The link's index for each destination; 0 if the kernel would not send the packet.</returns>
    public static int[] FindOutputLinks(this RouteNetlink host, IPAddress source, IReadOnlyList<IPAddress> destinations, ushort port)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(destinations);
        var (batch, links) = (new NetlinkBatch(), new int[destinations.Count]);
        foreach (var (index, destination) in destinations.Index())
        {
            var writer = batch.Add(RouteMessage.Get, 0, "get route", (_, body) => links[index] = RouteMessage.Parse(body, includeCloned: true)?.LinkIndex ?? 0,
                isIgnorable: _ => true);
            RouteMessage.WriteLookup(writer, destination, source, fibMatch: false);
            RouteMessage.WriteUdpPort(writer, port);
        }
        host.Execute(batch);
        return links;
    }

    public static void AddRule(this RouteNetlink host, OutputRule rule) =>
        Send(host, RuleMessage.New, NetlinkBatch.Create | NetlinkBatch.Exclusive, "add", rule);

    public static void DeleteRule(this RouteNetlink host, OutputRule rule) => Send(host, RuleMessage.Delete, 0, "delete", rule);

    private static List<OutputRule> ListAll(RouteNetlink host)
    {
        ArgumentNullException.ThrowIfNull(host);
        return RuleMessage.List(host.Socket, Parse);
    }

    private static void Send(RouteNetlink host, ushort type, ushort flags, string verb, OutputRule rule)
    {
        var batch = new NetlinkBatch();
        var writer = batch.Add(type, flags, $"{verb} routing rule {rule.Priority}", isIgnorable: e => type == RuleMessage.Delete && e.IsNotFound);
        writer.Put(new RouteMessage.Header { Family = (byte)(rule.Family == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet), Type = ToTable });
        writer.U32(Priority, rule.Priority);
        writer.U32(Table, rule.Table);
        writer.Text(InputDevice, "lo");
        writer.U8(IpProtocol, rule.IpProtocol);
        writer.U8(Origin, Kernel);
        if (rule.DestinationPort != 0)
            writer.Attribute(DestinationPorts, MemoryMarshal.AsBytes<ushort>([rule.DestinationPort, rule.DestinationPort]));
        host.Execute(batch);
    }

    private static OutputRule? Parse(ReadOnlySpan<byte> body)
    {
        if (body.Length < RouteMessage.HeaderLength || body[0] is not (Libc.AfInet or Libc.AfInet6))
            return null;
        var rule = new OutputRule(body[0] == Libc.AfInet ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6, 0, 0, 0, 0);
        var attributes = NetlinkAttributes.AfterHeader(body, RouteMessage.HeaderLength);
        while (attributes.Next())
        {
            rule = attributes.Type switch
            {
                Priority => rule with { Priority = attributes.U32() },
                Table => rule with { Table = attributes.U32() },
                IpProtocol when attributes.Value is [var protocol] => rule with { IpProtocol = protocol },
                DestinationPorts when MemoryMarshal.TryRead(attributes.Value, out ushort port) => rule with { DestinationPort = port },
                _ => rule,
            };
        }
        return rule;
    }
}
