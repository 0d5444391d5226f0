using System.Collections.Immutable;
using System.Globalization;
using System.Net;

namespace Fabric.Linux;

/// <summary>Lists the listening TCP ports of a network namespace.</summary>
public static class ListeningPorts
{
    // tcp_states.h; proc_pid_net(5).
    private const string Listening = "0A";

    /// <param name="target">The namespace. The sockets of all its processes are included.</param>
    /// <exception cref="SystemCallException">The namespace can't be entered.</exception>
    /// <exception cref="IOException">The kernel's list can't be read.</exception>
    public static ImmutableSortedSet<ushort> Read(NetworkNamespace target) => [.. ReadSockets(target).Select(socket => (ushort)socket.Port)];

    /// <summary>Lists the listening sockets with their bound addresses.</summary>
    /// <inheritdoc cref="Read"/>
    public static ImmutableArray<IPEndPoint> ReadSockets(NetworkNamespace target)
    {
        ArgumentNullException.ThrowIfNull(target);
        var lists = Open(target, "tcp");
        var ports = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var list in lists)
        {
            using (list)
            {
                for (var line = list.ReadLine(); line is not null; line = list.ReadLine())
                {
                    if (Parse(line) is not { } port)
                        continue;
                    // The kernel lists the listening sockets first. There may be thousands of others.
                    if (port == 0)
                        break;
                    ports.Add(new IPEndPoint(ParseAddress(line), port));
                }
            }
        }
        return ports.ToImmutable();
    }

    /// <summary>The kernel prints an address as words of 32 bits in the host's byte order.</summary>
    /// <summary>The UDP sockets that are bound and not connected, each with the memory that its unread datagrams take.</summary>
    /// <exception cref="SystemCallException">The namespace can't be entered.</exception>
    public static List<(IPEndPoint Address, long UnreadBytes)> ReadUdpSockets(NetworkNamespace target)
    {
        const int MaxLines = 4096;
        const string Unconnected = "07";
        var sockets = new List<(IPEndPoint, long)>();
        foreach (var list in Open(target, "udp"))
        {
            using (list)
            {
                for (var count = 0; count < MaxLines && list.ReadLine() is { } line; count++)
                {
                    if (line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries) is [_, _, var port, _, _, Unconnected, _, var unread, ..])
                        sockets.Add((new IPEndPoint(ParseAddress(line), Convert.ToUInt16(port, 16)), Convert.ToInt64(unread, 16)));
                }
            }
        }
        return sockets;
    }

    /// <remarks>An open file stays bound to the namespace that it was opened in, so it can be read from outside.</remarks>
    private static StreamReader[] Open(NetworkNamespace target, string protocol) => target.Run(() =>
        new[] { protocol, $"{protocol}6" }.Select(name => $"/proc/thread-self/net/{name}").Where(File.Exists).Select(path => new StreamReader(path)).ToArray());

    private static IPAddress ParseAddress(string line) => new(line.Split(':')[1].Trim().Chunk(8)
        .SelectMany(word => BitConverter.GetBytes(uint.Parse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture))).ToArray());

    /// <summary>The port of a line like <c>0: 00000000:C383 00000000:0000 0A …</c>; 0 for a socket that does not listen; null for the heading.</summary>
    internal static ushort? Parse(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var local, _, var state, ..]
        && local.LastIndexOf(':') is > 0 and var colon
        && ushort.TryParse(local.AsSpan(colon + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var port)
            ? state == Listening ? port : (ushort)0
            : null;
}
