using System.Net;
using Fabric.Linux;
using Fabric.Linux.Pods;
using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>A TCP connection of a pod, with the side that began it. A packet in the middle of a connection does not show that.</summary>
internal sealed record PodConnection(IPEndPoint Local, IPEndPoint Remote, bool IsIngress)
{
    /// <summary>Bounds the flows that a pod can cause. Further connections are treated like those of a virtual machine, whose sockets can't be read.</summary>
    private const int MaxConnections = 4096;

    /// <summary>Reads the connections on an interface's addresses from the pod's sockets. A client never uses a listening port.</summary>
    public static IReadOnlyList<PodConnection> Read(NetworkNamespace pod, InterfaceName device)
    {
        var addresses = (PodLink.Inspect(pod, device.Value)?.Addresses ?? []).Select(a => a.Address).ToHashSet();
        var listening = new HashSet<int>();
        var open = new HashSet<(IPEndPoint Local, IPEndPoint Remote)>();
        using var sockets = pod.Run(TcpSockets.Open);
        sockets.List(socket =>
        {
            if (socket.State == TcpState.Listen)
                listening.Add(socket.Local.Port);
            else if (socket.State != TcpState.TimeWait && addresses.Contains(socket.Local.Address) && open.Count < MaxConnections)
                open.Add((socket.Local, socket.Remote));
        });
        return [.. open.Select(ends => new PodConnection(ends.Local, ends.Remote, IsIngress: listening.Contains(ends.Local.Port)))];
    }
}
