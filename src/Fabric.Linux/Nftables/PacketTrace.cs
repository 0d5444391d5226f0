using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Nftables;

/// <summary>The packets to and from a server's port.</summary>
/// <param name="Port">0 for all packets to and from the address.</param>
public sealed record TracedServer(IPAddress Address, byte Protocol, ushort Port);

/// <summary>A packet that nftables has dropped or rejected.</summary>
/// <param name="Client">The packet's other address, before this namespace translated it.</param>
/// <param name="Family">The table's family, as nft names it.</param>
/// <param name="Handle">The rule's handle; 0 if the chain's policy dropped the packet.</param>
public sealed record TracedDrop(TracedServer Server, IPAddress Client, bool IsReply, string Family, string Table, string Chain, long Handle);

/// <summary>Finds the rules of nftables and iptables-nft that drop packets, as <c>nft monitor trace</c> does. Not thread-safe.</summary>
/// <remarks>
/// It adds a table that only marks packets, and that the kernel deletes when this is disposed or the process ends. It does not use libnftables, which
/// would parse a pod's whole ruleset in the agent.
/// </remarks>
public sealed class PacketTrace : IDisposable
{
    private const uint TraceGroup = 9; // NFNLGRP_NFTRACE
    private const ushort ErrorType = 2;
    private const int DatagramBytes = 16 * 1024, MaxDatagrams = 4096;
    private const string OwnPrefix = "fabric";

    private static int s_count;

    private readonly string _table = $"{OwnPrefix}-trace-{Interlocked.Increment(ref s_count)}";
    private readonly Dictionary<uint, (TracedServer Server, IPAddress Client, bool IsReply)> _packets = [];
    private readonly byte[] _buffer = new byte[DatagramBytes];
    private readonly IReadOnlyCollection<TracedServer> _servers;
    private readonly Socket _socket;

    private PacketTrace(Socket socket, IReadOnlyCollection<TracedServer> servers) => (_socket, _servers) = (socket, servers);

    /// <returns>Null if the namespace has no table of another program.</returns>
    /// <exception cref="SystemCallException">The namespace can't be entered.</exception>
    /// <exception cref="NetlinkException">The kernel refuses the table, as it does before Linux 5.12.</exception>
    public static PacketTrace? Start(NetworkNamespace ns, IReadOnlyCollection<TracedServer> servers)
    {
        using (var reader = ns.Run(() => NetlinkSocket.Open(NetlinkSocket.NetfilterFamily)))
        {
            var tables = reader.List("list nftables tables", TraceMessage.GetTable, writer => TraceMessage.WriteHeader(writer), TraceMessage.ParseTableName);
            if (tables.TrueForAll(table => table.StartsWith(OwnPrefix, StringComparison.Ordinal)))
                return null;
        }
        var trace = new PacketTrace(ns.Run(() => NetlinkSocket.Open(NetlinkSocket.NetfilterFamily, TraceGroup)).ToSocket(), servers);
        try
        {
            var writer = new NetlinkWriter();
            TraceMessage.WriteTable(writer, trace._table, servers);
            trace._socket.Send(writer.Written);
            return trace;
        }
        catch (SocketException exception)
        {
            trace.Dispose();
            throw new NetlinkException("add the table that traces packets", exception.ErrorCode);
        }
    }

    /// <summary>The drops since the last call. Does not wait.</summary>
    /// <exception cref="NetlinkException">The kernel has refused the table.</exception>
    public List<TracedDrop> Read()
    {
        var drops = new List<TracedDrop>();
        for (var count = 0; count < MaxDatagrams && _socket.Poll(0, SelectMode.SelectRead); count++)
        {
            // After an overrun the length is 0, and later packets are reported again.
            var messages = new NetlinkMessages(_buffer.AsSpan(0, _socket.Receive(_buffer, SocketFlags.None, out _)));
            while (messages.Next())
            {
                if (messages.Type == ErrorType)
                    throw new NetlinkException("add the table that traces packets", -BitConverter.ToInt32(messages.Body));
                if (messages.Type == TraceMessage.Trace && messages.Body.Length >= TraceMessage.HeaderLength)
                    Follow(TraceMessage.ParseStep(messages.Body), drops);
            }
        }
        return drops;
    }

    /// <summary>Deletes the table. The kernel waits for a grace period.</summary>
    public void Dispose() => _socket.Dispose();

    private static string NameOf(byte family) => family switch { 2 => "ip", 10 => "ip6", 7 => "bridge", 5 => "netdev", _ => "inet" };

    private void Follow(TraceStep step, List<TracedDrop> drops)
    {
        if (step.Table == _table && step.NetworkHeader.Length >= 20)
        {
            if (_packets.Count == MaxDatagrams)
                _packets.Clear();
            if (Identify(step.NetworkHeader, step.TransportHeader) is { } packet)
                _packets[step.PacketId] = packet;
        }
        else if (step.IsDrop && _packets.Remove(step.PacketId, out var dropped))
        {
            drops.Add(new TracedDrop(dropped.Server, dropped.Client, dropped.IsReply, NameOf(step.Family), step.Table, step.Chain, step.Handle));
        }
    }

    private (TracedServer, IPAddress, bool)? Identify(ReadOnlySpan<byte> ip, ReadOnlySpan<byte> transport)
    {
        var (offset, length) = ip[0] >> 4 == 4 ? (12, 4) : (8, 16);
        if (ip.Length < offset + 2 * length)
            return null;
        var (source, destination) = (new IPAddress(ip.Slice(offset, length)), new IPAddress(ip.Slice(offset + length, length)));
        var ports = transport.Length < 4 ? 0 : BinaryPrimitives.ReadUInt32BigEndian(transport);
        foreach (var server in _servers.OrderBy(server => server.Port == 0))
        {
            if (server.Address.Equals(destination) && (server.Port == 0 || server.Port == (ushort)ports))
                return (server, source, false);
            if (server.Address.Equals(source) && (server.Port == 0 || server.Port == ports >> 16))
                return (server, destination, true);
        }
        return null;
    }
}
