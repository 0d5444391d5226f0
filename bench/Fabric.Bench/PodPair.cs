using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>Two pods on a bridge: a server on port 80, and a client.</summary>
internal sealed class PodPair : IDisposable
{
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);

    private readonly LabNamespace[] _pods;
    private readonly NetworkNamespace _client;
    private readonly IPEndPoint _server;
    private readonly Socket _listener;

    /// <param name="pods">The server's and the client's. It deletes them at its end.</param>
    public PodPair(LabNamespace[] pods, IPAddress server)
    {
        (_pods, _server) = (pods, new IPEndPoint(server, 80));
        _client = NetworkNamespace.Open(pods[1].NetnsPath);
        using var inside = NetworkNamespace.Open(pods[0].NetnsPath);
        _listener = inside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        _listener.Bind(_server);
        _listener.Listen(1024);
        _ = Task.Factory.StartNew(Serve, TaskCreationOptions.LongRunning);
    }

    /// <summary>Each of the two is on a node's bridge of that name, with the interface, address and port number that the port says.</summary>
    public static PodPair Create(string bridge, (ScratchOvs Node, PortState Port) server, (ScratchOvs Node, PortState Port) client) =>
        new([PodOn(bridge, server.Node, server.Port), PodOn(bridge, client.Node, client.Port)], AddressOf(server.Port).ToIPAddress());

    /// <summary>Sends for a second through one connection.</summary>
    /// <returns>Gigabits per second.</returns>
    public double Send() => _client.Run(() =>
    {
        using var socket = Open();
        var (buffer, bytes, began) = (new byte[256 * 1024], 0L, Stopwatch.GetTimestamp());
        while (Stopwatch.GetElapsedTime(began) < Turn)
            bytes += socket.Send(buffer);
        return bytes * 8 / Stopwatch.GetElapsedTime(began).TotalSeconds / 1e9;
    });

    /// <summary>Opens and ends connections for a second.</summary>
    /// <param name="rate">The most in a second.</param>
    /// <returns>Connections per second.</returns>
    public double Connect(int rate = int.MaxValue) => _client.Run(() =>
    {
        var (count, began) = (0, Stopwatch.GetTimestamp());
        while (Stopwatch.GetElapsedTime(began) < Turn)
        {
            if (count > Stopwatch.GetElapsedTime(began).TotalSeconds * rate)
            {
                Thread.Sleep(1);
                continue;
            }
            using var socket = Open();
            // Ended at once (RST), so that no address and port has to rest.
            socket.LingerState = new LingerOption(true, 0);
            count++;
        }
        return count / Stopwatch.GetElapsedTime(began).TotalSeconds;
    });

    public void Dispose()
    {
        _listener.Dispose();
        _client.Dispose();
        foreach (var pod in _pods)
            pod.Dispose();
    }

    private static LabNamespace PodOn(string bridge, ScratchOvs node, PortState port)
    {
        var (request, pod) = (port.Request!, LabNamespace.Create("pod"));
        // Both bridges have a pair of the same addresses.
        var device = $"{request.HostInterface}{(bridge.StartsWith("fabt", StringComparison.Ordinal) ? "p" : "")}";
        node.Namespace.Ip("link", "add", device, "type", "veth", "peer", "name", "eth0", "netns", pod.Name);
        node.Namespace.Ip("link", "set", device, "up");
        pod.Ip("link", "set", "eth0", "address", request.Mac.ToString(), "mtu", request.MtuBytes.ToString(CultureInfo.InvariantCulture));
        // As wide as the cluster's network, so that no pod needs a route.
        pod.Ip("address", "add", $"{AddressOf(port)}/{PolicyNode.ClusterCidr.PrefixLength}", "dev", "eth0");
        pod.Ip("link", "set", "eth0", "up");
        // As Fabric does with the userspace datapath, which passes packets on with the checksums that they have.
        pod.Run("ethtool", "-K", "eth0", "tx", "off");
        node.Vsctl("add-port", bridge, device, "--", "set", "Interface", device,
            string.Create(CultureInfo.InvariantCulture, $"ofport_request={port.OfPort!.Value.Value}"));
        return pod;
    }

    private static IpAddress AddressOf(PortState port) => port.Request!.DelegatedAddresses[0].Address;

    private Socket Open()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(_server);
        return socket;
    }

    private void Serve()
    {
        var buffer = new byte[256 * 1024];
        while (true)
        {
            try
            {
                using var peer = _listener.Accept();
                while (peer.Receive(buffer) > 0)
                {
                }
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
            {
                // The client has ended it.
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }
}
