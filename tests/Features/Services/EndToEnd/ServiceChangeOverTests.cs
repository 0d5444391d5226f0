using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A cluster changes over from kube-proxy to the agents, and back.</summary>
[Collection(nameof(ServiceAgentLab))]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class ServiceChangeOverTests(ServiceAgentLab lab)
{
    /// <summary>So many that not all get the same of two endpoints by chance.</summary>
    private const int Connections = 12;

    [SkippableFact]
    public Task Connections_that_kube_proxy_has_begun_live_on_without_it_and_when_it_is_back() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubeProxy.Missing(KubeProxyMode.Nftables) is not null, LabKubeProxy.Missing(KubeProxyMode.Nftables));
        var node = lab.First;
        using var client = await node.AddPodAsync();
        using var near = await node.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = Echo(near);
        using var farServer = Echo(far);
        lab.PutWeb(near, far);
        var web = new KubeProxyService("default/web:http", ServiceAgentLab.Web, 80,
            new KubeProxyEndpoint(near.Address, ServiceAgentLab.PodPort, node.Lab.Name),
            new KubeProxyEndpoint(far.Address, ServiceAgentLab.PodPort, lab.Second.Lab.Name));

        await ServeAsync("off");
        var proxy = new LabKubeProxy(node.Lab, KubeProxyMode.Nftables);
        proxy.Program([web]);
        var former = await OpenAsync(client);
        await ServeAsync("all");
        proxy.Dispose();
        await AnswerAsync(former, "without kube-proxy");
        await OpenAsync(client);

        proxy.Program([web]);
        await ServeAsync("off");
        await AnswerAsync(former, "with kube-proxy again");
        await OpenAsync(client);
        proxy.Dispose();
        await ServeAsync("pods");

        async Task ServeAsync(string services)
        {
            node.Options["services"] = services;
            await node.CrashAndRestartAsync();
        }
    });

    private static async Task<Socket[]> OpenAsync(Pod client)
    {
        var sockets = new List<Socket>();
        while (sockets.Count < Connections)
        {
            var socket = LabTraffic.Open(client.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
            await LabWait.UntilAsync(async () =>
            {
                try
                {
                    await socket.ConnectAsync(IPAddress.Parse(ServiceAgentLab.Web), 80).WaitAsync(TimeSpan.FromSeconds(5));
                    return true;
                }
                catch (Exception e) when (e is SocketException or TimeoutException)
                {
                    socket.Dispose();
                    socket = LabTraffic.Open(client.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
                    return false;
                }
            }, "the Service is reached", TimeSpan.FromSeconds(60));
            sockets.Add(socket);
        }
        await AnswerAsync([.. sockets], "new ones");
        return [.. sockets];
    }

    private static async Task AnswerAsync(Socket[] sockets, string which)
    {
        var lost = 0;
        foreach (var socket in sockets)
        {
            try
            {
                await socket.SendAsync("?"u8.ToArray());
                lost += await socket.ReceiveAsync(new byte[1]).WaitAsync(TimeSpan.FromSeconds(10)) == 1 ? 0 : 1;
            }
            catch (Exception e) when (e is SocketException or TimeoutException)
            {
                lost++;
            }
        }
        Assert.True(lost == 0, $"{lost} of {sockets.Length} connections are lost: {which}");
    }

    /// <summary>Sends back what it gets.</summary>
    private static Socket Echo(Pod pod)
    {
        var listener = LabTraffic.Open(pod.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Any, ServiceAgentLab.PodPort));
        listener.Listen();
        _ = AcceptAsync();
        return listener;

        async Task AcceptAsync()
        {
            while (true)
            {
                try
                {
                    _ = AnswerAsync(await listener.AcceptAsync());
                }
                catch (Exception e) when (e is SocketException or ObjectDisposedException)
                {
                    return;
                }
            }
        }

        static async Task AnswerAsync(Socket connection)
        {
            var buffer = new byte[100];
            try
            {
                while (await connection.ReceiveAsync(buffer) is > 0 and var count)
                    await connection.SendAsync(buffer.AsMemory(0, count));
            }
            catch (SocketException)
            {
                // The client is gone.
            }
            connection.Dispose();
        }
    }
}
