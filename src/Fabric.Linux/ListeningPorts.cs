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
        // An open file stays bound to the namespace that it was opened in, so it can be read from outside.
        StreamReader[] lists = target.Run(() => new[] { "tcp", "tcp6" }.Select(name => $"/proc/thread-self/net/{name}").Where(File.Exists)
            .Select(path => new StreamReader(path)).ToArray());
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
    private static IPAddress ParseAddress(string line) => new(line.Split(':')[1].Trim().Chunk(8)
        .SelectMany(word => BitConverter.GetBytes(uint.Parse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture))).ToArray());

    /// <summary>The port of a line like <c>0: 00000000:C383 00000000:0000 0A …</c>; 0 for a socket that does not listen; null for the heading.</summary>
    internal static ushort? Parse(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var local, _, var state, ..]
        && local.LastIndexOf(':') is > 0 and var colon
        && ushort.TryParse(local.AsSpan(colon + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var port)
            ? state == Listening ? port : (ushort)0
            : null;
}
