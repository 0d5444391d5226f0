using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Packets of connections to Services that a match on address and port does not find, and connections that conntrack could confuse.</summary>
[Trait("Feature", "services")]
public sealed class ServiceConnectionTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>, IAsyncLifetime, IDisposable
{
    private const int NodePort = 30002;

    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(120));
    private readonly Stack<IDisposable> _made = [];
    private HostServices _services = null!;

    public async Task InitializeAsync()
    {
        if (LabRequirements.Missing is not null)
            return;
        _services = new HostServices(lab);
        await _services.PrepareAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        while (_made.TryPop(out var thing))
            thing.Dispose();
        _deadline.Dispose();
    }

    [SkippableTheory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 600)]
    [InlineData(true, 600)]
    public async Task Fragmented_datagrams_of_every_client_reach_a_Service(bool v6, int affinity)
    {
        NeedsLab();
        var sourcePort = 21_000 + affinity;
        foreach (var (pod, name) in new[] { (lab.Pod1B, "1B"), (lab.Pod2A, "2A") })
        {
            _made.Push(LabTraffic.ServeDatagrams(pod.Namespace, IPAddress.Parse(pod.Address(v6)), 7060, name));
            await _services.ServeAsync(Frontend(v6, 7060, pod) with { Protocol = PortRange.Udp, AffinitySeconds = affinity });
            foreach (var (client, address, port) in new[]
            {
                (lab.Pod1A.Namespace, ClusterIp(v6), 80), (lab.Pod1B.Namespace, ClusterIp(v6), 80), (lab.Pod1A.Namespace, Node(v6), NodePort),
                (lab.Node1.Namespace, ClusterIp(v6), 80), (lab.Outside, Node(v6), NodePort),
            })
            {
                var answer = await AskInFragmentsAsync(client, address, port, sourcePort++);
                Assert.Equal((client.Name, address, name), (client.Name, address, answer?[..2]));
            }
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fragmented_datagrams_are_told_apart_by_their_port(bool v6)
    {
        NeedsLab();
        foreach (var (at, address, port, name) in new[]
        {
            (lab.Pod1B.Namespace, lab.Pod1B.Address(v6), 7065, "1B"), (lab.Pod2A.Namespace, lab.Pod2A.Address(v6), 7065, "2A"),
            (lab.Pod2A.Namespace, lab.Pod2A.Address(v6), 7066, "2a"), (lab.Node1.Namespace, Node(v6), 7065, "N1"),
        })
        {
            _made.Push(LabTraffic.ServeDatagrams(at, IPAddress.Parse(address), port, name));
        }
        await _services.ServeAsync(Frontend(v6, 7065, lab.Pod2A, lab.Pod1B) with { Protocol = PortRange.Udp, Port = 1812 },
            Frontend(v6, 7066, lab.Pod2A) with { Id = 2, Protocol = PortRange.Udp, Port = 1813, NodePort = NodePort + 1 });

        var sourcePort = 23_000;
        foreach (var (client, address, port, names) in new[]
        {
            (lab.Pod1A.Namespace, ClusterIp(v6), 1812, "1B 2A"), (lab.Pod1A.Namespace, ClusterIp(v6), 1813, "2a"),
            (lab.Outside, Node(v6), NodePort, "1B 2A"), (lab.Outside, Node(v6), NodePort + 1, "2a"),
            (lab.Pod1A.Namespace, lab.Pod1B.Address(v6), 7065, "1B"), (lab.Pod1A.Namespace, lab.Pod2A.Address(v6), 7065, "2A"),
            (lab.Pod1A.Namespace, Node(v6), 7065, "N1"),
        })
        {
            var answer = await AskInFragmentsAsync(client, address, port, sourcePort++);
            Assert.True(names.Split(' ').Contains(answer?[..2]), $"{client.Name} to {address} port {port}: '{answer}'");
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_UDP_sockets_of_one_pod_spread_over_the_endpoints(bool v6)
    {
        NeedsLab();
        foreach (var (pod, name) in new[] { (lab.Pod1B, "1B"), (lab.Pod2A, "2A") })
            _made.Push(LabTraffic.ServeDatagrams(pod.Namespace, IPAddress.Parse(pod.Address(v6)), 7061, name));
        await _services.ServeAsync(Frontend(v6, 7061, lab.Pod1B, lab.Pod2A) with { Protocol = PortRange.Udp });

        var answers = new List<string?>();
        for (var port = 20_000; port < 20_100; port++)
            answers.Add((await LabTraffic.AskDatagramAsync(lab.Pod1A.Namespace, ClusterIp(v6), 80, port))?[..2]);

        // Six standard deviations.
        Assert.All((string[])["1B", "2A"], name => Assert.InRange(answers.Count(answer => answer == name), 20, 80));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_endpoint_learns_the_path_mtu_to_a_client_outside(bool v6)
    {
        NeedsLab();
        var outside = v6 ? "fd00:30::254" : PipelineLab.OutsideAddress;
        foreach (var (at, address) in new[]
        {
            (lab.Pod1B.Namespace, lab.Pod1B.Address(v6)), (lab.Pod2A.Namespace, lab.Pod2A.Address(v6)),
            (lab.Node2.Namespace, v6 ? "fd00:30::2" : lab.Node2.Address),
        })
        {
            var listener = Listen(at, address, 7062);
            await _services.ServeAsync(Frontend(v6, 7062) with { Endpoints = [new ServiceEndpoint(IpAddress.Parse(address), 7062)] });
            var (client, server) = await ConnectAsync(lab.Outside, Node(v6), NodePort, listener);
            lab.Node1.Namespace.Ip("route", "add", outside, "dev", DeviceTo(outside), "mtu", "lock", "1300");
            try
            {
                await PassAsync(server, client, 50_000);
            }
            finally
            {
                lab.Node1.Namespace.Ip("route", "del", outside);
            }
            var seen = ((IPEndPoint)server.RemoteEndPoint!).Address.ToString();
            Assert.Contains("mtu 1300", at.Ip("route", "get", seen), StringComparison.Ordinal);
            at.Ip(v6 ? "-6" : "-4", "route", "flush", "cache");
        }

        string DeviceTo(string address) => lab.Node1.Namespace.Ip("route", "get", address).Split(' ').SkipWhile(word => word != "dev").ElementAt(1);
    }

    [SkippableTheory]
    [InlineData(false, false, false)]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    [InlineData(true, true, false)]
    [InlineData(false, false, true)]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    [InlineData(true, true, true)]
    public async Task Connections_from_one_port_to_a_Service_and_to_its_endpoint_both_work(bool v6, bool directFirst, bool fromNode)
    {
        NeedsLab();
        var (client, source) = fromNode ? (lab.Node1.Namespace, lab.Node1.Identity(v6).ToString()) : (lab.Pod1A.Namespace, lab.Pod1A.Address(v6));
        var sourcePort = directFirst ? 41_000 : 42_000;
        foreach (var pod in new[] { lab.Pod1B, lab.Pod2A })
        {
            var listener = Listen(pod.Namespace, pod.Address(v6), 7063);
            await _services.ServeAsync(Frontend(v6, 7063, pod));
            (string Address, int Port)[] targets =
                directFirst ? [(pod.Address(v6), 7063), (ClusterIp(v6), 80)] : [(ClusterIp(v6), 80), (pod.Address(v6), 7063)];
            sourcePort++;
            var first = await ConnectAsync(client, targets[0].Address, targets[0].Port, listener, sourcePort);
            var second = await ConnectAsync(client, targets[1].Address, targets[1].Port, listener, sourcePort);

            foreach (var connection in new[] { first, second, first, second })
                await EchoAsync(connection);
            Assert.Equal(new IPEndPoint(IPAddress.Parse(source), sourcePort), first.Server.RemoteEndPoint);
            await CloseAsync(first);
            await EchoAsync(second);
            await CloseAsync(second);
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Established_connections_outlive_their_Service(bool v6)
    {
        NeedsLab();
        var listener = Listen(lab.Pod2A.Namespace, lab.Pod2A.Address(v6), 7064);
        await _services.ServeAsync(Frontend(v6, 7064, lab.Pod2A));
        (Socket, Socket)[] connections =
        [
            await ConnectAsync(lab.Pod1A.Namespace, ClusterIp(v6), 80, listener), await ConnectAsync(lab.Pod1A.Namespace, Node(v6), NodePort, listener),
            await ConnectAsync(lab.Node1.Namespace, ClusterIp(v6), 80, listener), await ConnectAsync(lab.Outside, Node(v6), NodePort, listener),
        ];

        await _services.ServeAsync();

        foreach (var connection in connections)
        {
            await EchoAsync(connection);
            await CloseAsync(connection);
        }
    }

    // The first datagram may only teach the sender the path's MTU.
    private static async Task<string?> AskInFragmentsAsync(LabNamespace client, string address, int port, int sourcePort) =>
        await LabTraffic.AskDatagramAsync(client, address, port, sourcePort, bytes: 3000)
        ?? await LabTraffic.AskDatagramAsync(client, address, port, sourcePort, bytes: 3000);

    private Socket Listen(LabNamespace at, string address, int port)
    {
        var listener = Open(at, address);
        listener.Bind(new IPEndPoint(IPAddress.Parse(address), port));
        listener.Listen();
        return listener;
    }

    private Socket Open(LabNamespace at, string address)
    {
        var socket = LabTraffic.Open(at, IPAddress.Parse(address).AddressFamily, SocketType.Stream);
        _made.Push(socket);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        return socket;
    }

    private async Task<(Socket Client, Socket Server)> ConnectAsync(LabNamespace from, string address, int port, Socket listener, int sourcePort = 0)
    {
        var client = Open(from, address);
        client.Bind(new IPEndPoint(client.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, sourcePort));
        await client.ConnectAsync(IPAddress.Parse(address), port, _deadline.Token);
        var server = await listener.AcceptAsync(_deadline.Token);
        _made.Push(server);
        return (client, server);
    }

    private async Task EchoAsync((Socket Client, Socket Server) connection)
    {
        await PassAsync(connection.Client, connection.Server, 5000);
        await PassAsync(connection.Server, connection.Client, 5000);
    }

    /// <summary>Each side's FIN reaches the other.</summary>
    private async Task CloseAsync((Socket Client, Socket Server) connection)
    {
        foreach (var (from, to) in new[] { connection, (connection.Server, connection.Client) })
        {
            from.Shutdown(SocketShutdown.Send);
            Assert.Equal(0, await to.ReceiveAsync(new byte[1], _deadline.Token));
        }
    }

    private async Task PassAsync(Socket from, Socket to, int bytes)
    {
        var sending = from.SendAsync(new byte[bytes], _deadline.Token);
        await using var stream = new NetworkStream(to, ownsSocket: false);
        await stream.ReadExactlyAsync(new byte[bytes], _deadline.Token);
        await sending;
    }

    private string Node(bool v6) => v6 ? "fd00:30::1" : lab.Node1.Address;

    private static string ClusterIp(bool v6) => v6 ? "fd00:10:96::98" : "10.96.0.98";

    private static ServiceFrontend Frontend(bool v6, ushort port, params PipelinePod[] endpoints) => new(1, "shop", "web", "", PortRange.Tcp, 80,
        [new ServiceAddress(IpAddress.Parse(ClusterIp(v6)))], NodePort,
        [.. endpoints.Select(pod => new ServiceEndpoint(IpAddress.Parse(pod.Address(v6)), port)).Order()]);

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
}
