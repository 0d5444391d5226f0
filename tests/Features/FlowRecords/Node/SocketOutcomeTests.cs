using System.Net.Sockets;
using Fabric.Lab;
using static Fabric.Node.Tests.Traffic.SocketRig;

namespace Fabric.Node.Tests.Traffic;

/// <summary>What the kernel's own sockets show of each way in which a connection can end or hang.</summary>
[Trait("Feature", "flow-records")]
public sealed class SocketOutcomeTests
{
    private const int CloseNotifyBytes = 24;

    private static readonly (string Story, string Expected, Func<SocketRig, Socket, Socket, Task> Play)[] s_healthy =
    [
        ("the client closes", "reply", async (_, client, server) =>
        {
            await ExchangeAsync(client, server);
            client.Dispose();
        }),
        ("a pool drops a connection that the server has closed", "reply", async (rig, client, server) =>
        {
            await ExchangeAsync(client, server);
            server.Dispose();
            await rig.IdleAsync(client, 600);
            client.Dispose();
        }),
        ("the client leaves data unread", "reply", async (rig, client, server) =>
        {
            await server.SendAsync(new byte[10]);
            await rig.IdleAsync(client, 600);
            client.Close(timeout: 1);
        }),
        ("the server ends with a reset", "late reply", async (_, client, server) =>
        {
            await ExchangeAsync(client, server);
            Abort(server);
            client.Dispose();
        }),
        ("TLS says goodbye after the server has closed", "reply", async (rig, client, server) =>
        {
            await ExchangeAsync(client, server);
            server.Dispose();
            await rig.IdleAsync(client, 600);
            await client.SendAsync(new byte[CloseNotifyBytes]);
            client.Dispose();
        }),
        ("the protocol has no replies", "silent", async (_, client, server) =>
        {
            await SendAsync(client, server, 100);
            client.Dispose();
        }),
        ("a health check aborts", "reply", async (rig, client, server) =>
        {
            await SendAsync(client, server, 100);
            Abort(client);
            var (next, peer) = rig.Connect();
            await ExchangeAsync(next, peer);
        }),
    ];

    private static readonly (string Story, string Expected, Func<SocketRig, Socket, Socket, Task> Play)[] s_failing =
    [
        ("a request on a connection that the server has closed", "Reset idle", async (rig, client, server) =>
        {
            await ExchangeAsync(client, server);
            await rig.IdleAsync(client, 600);
            // Closing alone takes effect too late if another case has just forked, because the child holds the socket until it has started.
            server.Shutdown(SocketShutdown.Both);
            server.Dispose();
            await client.SendAsync(new byte[100]);
            client.Dispose();
        }),
        ("an idle connection is reset", "Reset idle reply", async (rig, client, server) =>
        {
            await ExchangeAsync(client, server);
            await rig.IdleAsync(client, 600);
            Abort(server);
            client.Dispose();
        }),
        ("the server crashes", "Reset", async (_, client, server) =>
        {
            await SendAsync(client, server, 100);
            Abort(server);
            client.Dispose();
        }),
        ("an empty reply", "Closed", async (_, client, server) =>
        {
            await SendAsync(client, server, 100);
            server.Dispose();
            await client.ReceiveAsync(new byte[1]);
            client.Dispose();
        }),
        ("the client times out", "NoReply", async (rig, client, server) =>
        {
            await SendAsync(client, server, 100);
            await rig.IdleAsync(client, 1100);
            client.Dispose();
        }),
        ("the server hangs", "NotReading silent", (_, client, _) => client.SendAsync(new byte[100])),
        ("a large request is lost", "Stalled large", async (rig, client, _) =>
        {
            rig.Drop("meta length > 1300");
            await client.SendAsync(new byte[5000]);
            client.Dispose();
        }),
        ("a large reply is lost", "Stalled gap large", async (rig, client, server) =>
        {
            rig.Drop("meta length > 1300");
            await SendAsync(client, server, 100);
            await server.SendAsync(new byte[5000]);
        }),
        ("a firewall forgets an idle connection", "Stalled idle", async (rig, client, server) =>
        {
            await rig.IdleAsync(client, 1000);
            rig.Drop("meta l4proto tcp");
            await client.SendAsync(new byte[100]);
        }),
        ("the accept queue is full", "AcceptQueueFull", (rig, _, _) =>
        {
            for (var i = 0; i < 3; i++)
                rig.Dial();
            return Task.CompletedTask;
        }),
        ("no source port is left", "NoSourcePort SourcePortsOpen", (rig, _, _) =>
        {
            rig.Run("echo 20000 20009 > /proc/sys/net/ipv4/ip_local_port_range");
            for (var i = 0; i < 10; i++)
                rig.Connect();
            return Task.CompletedTask;
        }),
        ("nothing listens on localhost", "Localhost", (rig, _, _) => rig.DialLocalhostAsync()),
        ("an attempt never leaves the pod", "Untracked", (rig, _, _) => rig.DialUntrackedAsync()),
    ];

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_healthy_connection_shows_no_failure_however_it_ends(bool isV6) => PlayAsync(s_healthy, isV6);

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Each_kind_of_failure_shows_as_itself(bool isV6) => PlayAsync(s_failing, isV6);

    private static async Task PlayAsync((string Story, string Expected, Func<SocketRig, Socket, Socket, Task> Play)[] cases, bool isV6)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var observed = await Task.WhenAll(cases.Select(async one =>
        {
            using var rig = new SocketRig(isV6);
            var (client, server) = rig.Connect();
            await one.Play(rig, client, server);
            return $"{one.Story}: {await rig.ObserveAsync(one.Expected)}";
        }));
        string[] unexpected = [.. observed.Except(cases.Select(one => $"{one.Story}: {one.Expected}"))];
        Assert.True(unexpected.Length == 0, string.Join('\n', unexpected));
    }
}
