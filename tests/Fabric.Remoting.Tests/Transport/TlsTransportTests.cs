using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Fabric.Contracts;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>Whoever is none of the cluster's agents, or speaks as none would, loses its connection, and nobody else notices.</summary>
public sealed class TlsTransportTests(PortFixture port) : IClassFixture<PortFixture>
{
    [Fact]
    public async Task A_peer_without_a_certificate_is_refused()
    {
        await AssertRefusedAsync(ConnectionRefusal.NoCertificate, async () =>
        {
            await using var stranger = await TestPeer.ConnectTlsAsync(port.Port, certificates: null);
            await AssertClosedAsync(stranger);
        });
    }

    [Fact]
    public async Task A_certificate_of_another_cluster_is_refused()
    {
        var foreign = await TestPeer.CertificatesAsync(new MemoryClusterStore());
        await AssertRefusedAsync(ConnectionRefusal.ForeignCertificate, async () =>
        {
            await using var stranger = await TestPeer.ConnectTlsAsync(port.Port, foreign);
            await AssertClosedAsync(stranger);
        });
    }

    [Fact]
    public async Task A_plain_connection_is_refused()
    {
        await AssertRefusedAsync(ConnectionRefusal.NoHandshake, async () =>
        {
            await using var stranger = await TestPeer.ConnectAsync(port.Port);
            await stranger.WriteAsync("GET / HTTP/1.1\r\nHost: fabric\r\n\r\n"u8.ToArray());
            await AssertClosedAsync(stranger);
        });
    }

    [Fact]
    public async Task Idle_handshakes_are_limited_and_time_out()
    {
        var slow = port.Counters[ConnectionRefusal.SlowHandshake];
        await AssertRefusedAsync(ConnectionRefusal.TooMany, async () =>
        {
            var idle = new List<Stream>();
            for (var i = 0; i < PortFixture.Limits.MaxHandshakesPerAddress + 1; i++)
                idle.Add(await TestPeer.ConnectAsync(port.Port));
            foreach (var stranger in idle)
                await AssertClosedAsync(stranger);
        });
        await Wait.UntilAsync(() => port.Counters[ConnectionRefusal.SlowHandshake] == slow + PortFixture.Limits.MaxHandshakesPerAddress,
            () => $"each is counted: {port.Counters[ConnectionRefusal.SlowHandshake] - slow}");
    }

    [Fact]
    public async Task A_peer_that_stops_reading_is_disconnected()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var connection = await TlsTransportSetup.DialAsync((IPEndPoint)silent.LocalEndpoint, CancellationToken.None);
        using var peer = await silent.AcceptSocketAsync();

        await Assert.ThrowsAsync<IOException>(async () =>
        {
            while (true)
                await connection.WriteAsync(new byte[1 << 16]);
        }).WaitAsync(Wait.Deadline);
    }

    [Fact]
    public async Task An_oversized_frame_ends_its_connection()
    {
        await AssertRefusedAsync(ConnectionRefusal.OversizedFrame, async () =>
        {
            await using var peer = await TestPeer.ConnectTlsAsync(port.Port, port.Certificates);
            await peer.WriteAsync(Head(PortFixture.Limits.MaxFrameBytes + 1));
            await AssertClosedAsync(peer);
        });
    }

    [Fact]
    public async Task A_half_sent_frame_ends_its_connection()
    {
        await AssertRefusedAsync(ConnectionRefusal.BrokenFrame, async () =>
        {
            await using var peer = await TestPeer.ConnectTlsAsync(port.Port, port.Certificates);
            await peer.WriteAsync(Head(100));
            await peer.WriteAsync(new byte[10]);
        });
    }

    [Fact]
    public async Task A_stalled_frame_closes_its_connection()
    {
        await AssertRefusedAsync(ConnectionRefusal.BrokenFrame, async () =>
        {
            await using var peer = await TestPeer.ConnectTlsAsync(port.Port, port.Certificates);
            await peer.WriteAsync(new byte[] { 1, 0 });
            await AssertClosedAsync(peer);
        });
    }

    [Fact]
    public async Task A_frame_with_an_invalid_message_closes_its_connection()
    {
        await using (var peer = await TestPeer.ConnectTlsAsync(port.Port, port.Certificates))
        {
            await peer.WriteAsync(Head(100));
            await peer.WriteAsync(Enumerable.Repeat((byte)0xff, 100).ToArray());
            await AssertClosedAsync(peer);
        }
        await port.AssertServesAsync();
    }

    [Fact]
    public async Task An_agent_keeps_running_after_dialing_an_agent_of_another_cluster()
    {
        var (foreign, _) = await PortFixture.StartAsync(await TestPeer.CertificatesAsync(new MemoryClusterStore()));
        await using (foreign)
        {
            var before = port.OtherCounters[ConnectionRefusal.ForeignCertificate];
            port.Other.ActorSelection($"{AkkaCluster.Get(foreign.System).SelfAddress}{Echo.Path}").Tell("hello");
            await Wait.UntilAsync(() => port.OtherCounters[ConnectionRefusal.ForeignCertificate] > before, () => "the call is refused");
        }
        await port.AssertServesAsync();
    }

    [Fact]
    public async Task A_message_may_be_as_large_as_a_frame_and_many_arrive_in_order()
    {
        var texts = Enumerable.Range(0, 200).Select(n => $"{n} {new string('x', n % 20 == 0 ? 100_000 : 10)}").ToArray();

        var answers = await Task.WhenAll(texts.Select(text => port.AskAsync(Echo.Path, text)));

        Assert.Equal(texts, answers);
    }

    private async Task AssertRefusedAsync(ConnectionRefusal refusal, Func<Task> connect)
    {
        await port.AssertServesAsync();
        var before = port.Counters[refusal];
        await connect();
        await Wait.UntilAsync(() => port.Counters[refusal] == before + 1, () => $"{refusal} is counted: {port.Counters[refusal] - before}");
        await port.AssertServesAsync();
    }

    /// <summary>The other side closes, in whichever way.</summary>
    private static async Task AssertClosedAsync(Stream stream)
    {
        using var deadline = new CancellationTokenSource(Wait.Deadline);
        var buffer = new byte[1024];
        try
        {
            while (await stream.ReadAsync(buffer, deadline.Token) > 0)
                continue;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            Assert.False(deadline.IsCancellationRequested);
        }
    }

    private static byte[] Head(int length)
    {
        var head = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(head, length);
        return head;
    }
}
