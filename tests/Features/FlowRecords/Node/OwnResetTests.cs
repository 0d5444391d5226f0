using System.Net;
using Fabric.FlowRecords.Agent;
using Fabric.Linux.Sockets;
using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

/// <summary>A client that closes a socket with unread data resets it itself. Only a counter of its namespace tells that from a failure.</summary>
[Trait("Feature", "flow-records")]
public sealed class OwnResetTests
{
    private const ushort Zone = 1, Port = 8080;

    private static readonly DateTimeOffset s_start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly IPAddress s_client = IPAddress.Parse("10.0.0.1"), s_server = IPAddress.Parse("10.0.0.2");

    private readonly ConnectionSums _sums = new(A, TimeProvider.System) { DefaultZone = Zone };
    private readonly ConnectionIndex _index = new();
    private readonly SocketObservations _observations;
    private readonly SocketTracker _tracker;
    private ushort _sourcePort = 40000;

    public OwnResetTests()
    {
        _observations = new SocketObservations(_sums, _index);
        _tracker = new SocketTracker(_observations, _ => Zone);
    }

    [Fact]
    public void A_reset_that_the_namespace_has_not_counted_is_a_failure()
    {
        Assert.Equal(1, FailuresOfList(second: 0, ownResets: 1, closedSockets: 2));
    }

    [Fact]
    public void A_socket_that_is_reported_after_its_reset_was_counted_is_no_failure()
    {
        FailuresOfList(second: 0, ownResets: 1, closedSockets: 0);
        FailuresOfList(second: 1, ownResets: 0, closedSockets: 0);

        Assert.Equal(0, FailuresOfList(second: 2, ownResets: 0, closedSockets: 1));
        Assert.Equal(1, FailuresOfList(second: 2.5, ownResets: 0, closedSockets: 1));
    }

    [Fact]
    public void An_old_own_reset_hides_no_failure()
    {
        FailuresOfList(second: 0, ownResets: 5, closedSockets: 0);

        Assert.Equal(1, FailuresOfList(second: 10, ownResets: 0, closedSockets: 1));
    }

    private long FailuresOfList(double second, int ownResets, int closedSockets)
    {
        var now = s_start.AddSeconds(second);
        var idleAfterReply = new TcpInfo
        {
            BytesAcknowledged = 1, BytesReceived = 10, DataSegmentsReceived = 1, SinceDataReceivedMs = 600, SinceAckReceivedMs = 600, SinceDataSentMs = 600,
        };
        for (var i = 0; i < closedSockets; i++)
        {
            _index.Add(new ConnectionKey(Zone, PortRange.Tcp, IpAddress.From(s_client), IpAddress.From(s_server), Port), ++_sourcePort);
            var socket = new TcpSocket(new IPEndPoint(s_client, _sourcePort), new IPEndPoint(s_server, Port), TcpState.None, _sourcePort, 0, 0, idleAfterReply);
            _tracker.OnClientClosed(socket, hasClosedFirst: () => false, now);
        }
        _tracker.DecideResets(ownResets, now);
        _observations.Release(now, isIndexComplete: true, HostTraffic.None, now);
        return _sums.Drain().Sum(pair => pair.Value.Tcp?.IdleFailures ?? 0);
    }
}
