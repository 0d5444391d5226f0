using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>Counts the instructions of TCP from a client pod to a server. One thread is both ends, so the count has no wake-ups.</summary>
/// <param name="nodes">The nodes that the packets cross.</param>
internal sealed class TcpPath(LabNamespace client, IPEndPoint target, Socket listener, LabNode[] nodes)
{
    /// <summary>Few enough that the client's sockets in TIME_WAIT don't slow its search for a port.</summary>
    private static readonly int s_connections = Scale.Of(200, 10);

    private static readonly int s_roundTrips = Scale.Of(500, 10);

    private readonly byte[] _message = new byte[1];

    private int[] Switches => [.. nodes.Select(node => node.Ovs.VswitchdPid).OfType<int>()];

    public static Socket Listen(LabNamespace server, IPEndPoint address)
    {
        var socket = ChildProcess.Inside(server.NetnsPath, () => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        socket.Bind(address.AddressFamily == AddressFamily.InterNetworkV6 ? new IPEndPoint(IPAddress.IPv6Any, address.Port) : address);
        socket.Listen();
        return socket;
    }

    public void WaitUntilServed() => LabWait.Until(() => Inside(() =>
    {
        using var socket = NewSocket();
        // On Linux this also limits the connect.
        socket.SendTimeout = 1000;
        try
        {
            socket.Connect(target);
        }
        catch (SocketException)
        {
            return false;
        }
        listener.Accept().Dispose();
        return true;
    }), $"{target} answers", TimeSpan.FromMinutes(2));

    /// <summary>A packet with one byte, of an established connection.</summary>
    public double CountPacket() => Inside(() =>
    {
        using var near = NewSocket();
        near.Connect(target);
        using var far = listener.Accept();
        // Until each reply carries the acknowledgement.
        Exchange(near, far, 20);
        return InstructionMeter.Count(Switches, () => Exchange(near, far, s_roundTrips)) / (2.0 * s_roundTrips);
    });

    /// <summary>A connection without data: its handshake, its close, and the deletion of its conntrack entries.</summary>
    public double CountConnection() => Inside(() =>
    {
        var tables = Array.ConvertAll(nodes, node => new ConntrackFlush(node.Namespace));
        try
        {
            // The first count removes older entries. The second has the fixed cost of a flush, which reads every bucket.
            Count(1);
            var one = Count(1);
            return (double)(Count(1 + s_connections) - one) / s_connections;
        }
        finally
        {
            Array.ForEach(tables, table => table.Dispose());
        }

        long Count(int connections) => InstructionMeter.Count(Switches, () =>
        {
            for (var i = 0; i < connections; i++)
                OpenAndClose();
            Array.ForEach(tables, table => table.Run());
        });
    });

    /// <summary>A connection for which the datapath has no flows yet. Later counts don't pay for the masks of earlier paths either.</summary>
    public double CountFirstConnection()
    {
        foreach (var node in nodes)
            node.Ovs.Appctl("revalidator/purge");
        return Inside(() => InstructionMeter.Count(Switches, OpenAndClose));
    }

    private void OpenAndClose()
    {
        var near = NewSocket();
        near.Connect(target);
        using var far = listener.Accept();
        near.Dispose();
        // Wait for the FIN, so that the client's end is the one in TIME_WAIT.
        far.Receive(_message);
    }

    private void Exchange(Socket near, Socket far, int roundTrips)
    {
        for (var i = 0; i < roundTrips; i++)
        {
            near.Send(_message);
            far.Receive(_message);
            far.Send(_message);
            near.Receive(_message);
        }
    }

    private Socket NewSocket() => new(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp);

    private T Inside<T>(Func<T> work) => ChildProcess.Inside(client.NetnsPath, work);
}
