using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Event;
using Fabric.Contracts;
using Fabric.Lab;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>The log says why an association was lost.</summary>
public sealed class AssociationLogTests
{
    private readonly ConcurrentQueue<string> _said = new();

    [Fact]
    public async Task Each_closed_or_failed_connection_is_logged_with_its_cause()
    {
        var certificates = await TestPeer.CertificatesAsync(new MemoryClusterStore());
        var log = new AssociationLog(new CallbackLogger(_said.Enqueue), TimeProvider.System);
        var setup = new TlsTransportSetup(new IPEndPoint(IPAddress.Loopback, 0), certificates, new TransportLimits(), new TransportCounters()) { Log = log };
        await using var agent = await ClusterSystem.StartAsync(Echo.Options with { Log = log.OnAkkaLog }, setup, [], CancellationToken.None);
        var port = AkkaCluster.Get(agent.System).SelfAddress.Port!.Value;

        await using (var peer = await TestPeer.ConnectTlsAsync(port, certificates))
        {
            await peer.ShutdownAsync();
            await SaysAsync("the connection from 127.0.0.1 ended: the other agent closed it");
        }
        await using (var peer = await TestPeer.ConnectTlsAsync(port, certificates))
        {
            await peer.WriteAsync(new byte[] { 0xff, 0xff, 0xff, 0x7f });
            await SaysAsync("the connection from 127.0.0.1 ended: refused: a frame exceeds the size limit");
        }
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        agent.System.ActorSelection($"{AgentCluster.AddressOf((IPEndPoint)closed.LocalEndPoint!)}{Echo.Path}").Tell("hello");
        await SaysAsync("no connection to 127.0.0.1: Connection refused");
        await SaysAsync("Akka: ");
    }

    [Fact]
    public void Akkas_warnings_about_associations_are_reported_once_and_without_their_stack()
    {
        var log = new AssociationLog(new CallbackLogger(_said.Enqueue), TimeProvider.System);
        const string Quarantine = "Association to [node-b] having UID [7] is irrecoverably failed. UID is now quarantined";
        foreach (var text in (string[])[$"{Quarantine}\n   at Akka.Remote", "Scheduled sending of heartbeat was delayed", Quarantine])
            log.OnAkkaLog(new Warning("remoting", GetType(), text));

        Assert.Equal([$"remoting: Akka: {Quarantine}"], _said);
    }

    private Task SaysAsync(string text) =>
        Wait.UntilAsync(() => _said.Any(s => s.StartsWith($"remoting: {text}", StringComparison.Ordinal)),
            () => $"'{text}' is among: {string.Join('\n', _said)}");
}
