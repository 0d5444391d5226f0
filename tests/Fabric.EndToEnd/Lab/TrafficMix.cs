using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Fabric.FlowRecords;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Known traffic from one pod to another, which is compared with the flow records and with a capture in the client.</summary>
/// <param name="client">It has not talked to the server before.</param>
internal sealed class TrafficMix(IReadOnlyList<EndToEndNode> nodes, Pod client, Pod server, bool v6)
{
    private const int Short = 9001, Datagrams = 9002, Long = 9003, Fragments = 9004, Closed = 9005, Denied = 9006;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);

    private IPAddress Client => IPAddress.Parse(v6 ? client.AddressV6 : client.Address);

    private IPAddress Server => IPAddress.Parse(v6 ? server.AddressV6 : server.Address);

    /// <summary>The merged records of these nodes, as <c>fabric observe</c> has them.</summary>
    public static async Task<ImmutableArray<TrafficRecord>> RecordsAsync(IEnumerable<EndToEndNode> nodes) =>
        TrafficMerge.Merge((await Task.WhenAll(nodes.Select(AnswerAsync))).SelectMany(answer => answer.Records));

    public static async Task<TrafficResult> AnswerAsync(EndToEndNode node)
    {
        using var admin = AdminClient.Connect(node.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await admin.GetStringAsync($"{TrafficResult.Path}?since=1d"), TrafficJson.Default.TrafficResult)!;
    }

    /// <param name="service">Forwards to the server's <paramref name="targetPort"/>.</param>
    /// <param name="hasCounters">Whether the datapath counts packets and bytes.</param>
    /// <returns>The record of the connections through the Service.</returns>
    public async Task<TrafficRecord> CompareAllowedAsync(IPEndPoint service, int targetPort, bool hasCounters)
    {
        using var capture = await PacketCapture.StartAsync(client.Namespace, "eth0");
        using var deadline = new CancellationTokenSource(s_deadline);
        await ShortAsync(20, new IPEndPoint(Server, Short), Short, deadline.Token);
        await ShortAsync(7, service, targetPort, deadline.Token);
        await DatagramsAsync(5, Datagrams, 100, deadline.Token);
        await DatagramsAsync(1, Fragments, 5000, deadline.Token);
        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(client.Namespace, $"{Server}", Closed));
        using var listener = Listen(Long);
        using var lasting = await ConnectAsync(new IPEndPoint(Server, Long), 0, deadline.Token);
        using var accepted = await listener.AcceptAsync(deadline.Token);
        for (var round = 0; round < 2; round++)
        {
            for (var message = 0; message < 25; message++)
                await PassAsync(lasting, accepted, deadline.Token);
            // The second round's bytes must add to those that a listing has counted.
            await UntilAsync(Long, record => record.Counts is { Connections: 1, Open: 1 });
        }

        var throughService = await UntilCapturedAsync(targetPort, 7, service, capture, hasCounters);
        foreach (var (port, connections) in new[] { (Short, 20), (Datagrams, 5), (Long, 1) })
            Assert.Null((await UntilCapturedAsync(port, connections, new IPEndPoint(Server, port), capture, hasCounters)).Flow.Service);
        // Conntrack counts a fragmented datagram once, and an ICMP error is no connection.
        await UntilAsync(Fragments, record => record.Counts.Connections == 1 && (!hasCounters || record.Counts.Bytes == 5000 + (v6 ? 48 : 28)));
        await UntilAsync(Closed, record => record.Counts.Connections == 1);
        Assert.DoesNotContain(await OwnAsync(), record => record.Flow.Port == 0 || record.Flow.Port == service.Port);
        return throughService;
    }

    /// <summary>A policy must already drop the client's TCP connections.</summary>
    public async Task<TrafficRecord> CompareDeniedAsync()
    {
        using var capture = await PacketCapture.StartAsync(client.Namespace, "eth0");
        // Each lasts until its SYN has been repeated.
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => LabTraffic.AskAsync(client.Namespace, $"{Server}", Denied))), Assert.Null);
        var record = await UntilAsync(Denied,
            r => r.Counts.Connections == 3 && (r.Counts.Packets, r.Counts.Bytes) == capture.Count($"dst host {Server} and tcp dst port {Denied}"));
        Assert.Equal(TrafficVerdict.Denied, record.Flow.Verdict);
        return record;
    }

    private async Task<TrafficRecord> UntilCapturedAsync(int port, int connections, IPEndPoint asked, PacketCapture capture, bool hasCounters)
    {
        var (sent, replied) = ($"dst host {asked.Address} and dst port {asked.Port}", $"src host {asked.Address} and src port {asked.Port}");
        var record = await UntilAsync(port, r => r.Counts.Connections == connections
            && (!hasCounters
                || (r.Counts.Packets, r.Counts.Bytes) == capture.Count(sent) && (r.Counts.ReplyPackets, r.Counts.ReplyBytes) == capture.Count(replied)),
            () => $"captured {capture.Count(sent)} and {capture.Count(replied)}");
        var firstPackets = port == Datagrams ? sent : $"{sent} and {(v6 ? "ip6[53]" : "tcp[13]")} = 2";
        Assert.InRange(capture.Count(firstPackets).Packets, connections, 2 * connections);
        Assert.Equal(TrafficVerdict.Allowed, record.Flow.Verdict);
        return record;
    }

    private async Task<TrafficRecord> UntilAsync(int port, Func<TrafficRecord, bool> holds, Func<string>? reference = null)
    {
        TrafficRecord[] found = [];
        try
        {
            await LabWait.UntilAsync(async () => (found = [.. (await OwnAsync()).Where(r => r.Flow.Port == port)]) is [var only] && holds(only),
                $"port {port} has its one record", s_deadline);
            return found[0];
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{e.Message}; {reference?.Invoke()}; recorded:\n{string.Join('\n', found.AsEnumerable())}", e);
        }
    }

    private async Task<IEnumerable<TrafficRecord>> OwnAsync() => (await RecordsAsync(nodes)).Where(r => r.Flow.Source.Address == IpAddress.From(Client));

    private async Task ShortAsync(int count, IPEndPoint to, int listenAt, CancellationToken cancellationToken)
    {
        using var listener = Listen(listenAt);
        for (var number = 0; number < count; number++)
        {
            using var socket = await ConnectAsync(to, 20_000 + number + listenAt % 100 * 100, cancellationToken);
            using var accepted = await listener.AcceptAsync(cancellationToken);
            await PassAsync(socket, accepted, cancellationToken);
        }
    }

    private async Task DatagramsAsync(int count, int port, int bytes, CancellationToken cancellationToken)
    {
        using var served = LabTraffic.ServeDatagrams(server.Namespace, Server, port, "server");
        for (var number = 0; number < count; number++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Assert.NotNull(await LabTraffic.AskDatagramAsync(client.Namespace, $"{Server}", port, 20_000 + number, bytes));
        }
    }

    private Socket Listen(int port)
    {
        var listener = LabTraffic.Open(server.Namespace, Server.AddressFamily, SocketType.Stream);
        listener.Bind(new IPEndPoint(Server, port));
        listener.Listen();
        return listener;
    }

    /// <param name="sourcePort">Chosen by the test, because a port that is used again at once would be the same conntrack entry.</param>
    private async Task<Socket> ConnectAsync(IPEndPoint to, int sourcePort, CancellationToken cancellationToken)
    {
        var socket = LabTraffic.Open(client.Namespace, Client.AddressFamily, SocketType.Stream);
        socket.Bind(new IPEndPoint(Client, sourcePort));
        await socket.ConnectAsync(to, cancellationToken);
        return socket;
    }

    private static async Task PassAsync(Socket from, Socket to, CancellationToken cancellationToken)
    {
        foreach (var (sender, receiver, bytes) in new[] { (from, to, 200), (to, from, 1000) })
        {
            await sender.SendAsync(new byte[bytes], cancellationToken);
            await using var stream = new NetworkStream(receiver, ownsSocket: false);
            await stream.ReadExactlyAsync(new byte[bytes], cancellationToken);
        }
    }
}
