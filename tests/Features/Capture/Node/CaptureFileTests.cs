using Fabric.Capture;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.TestSetup;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests.Capture;

[Trait("Feature", "capture")]
public sealed class CaptureFileTests : IDisposable
{
    private const long Second = 1_000_000_000, Start = 1_800_000_000 * Second;

    private static readonly NodeName s_first = new("node-a"), s_second = new("node-b");

    /// <summary>The headers of a UDP datagram from 10.0.0.1 to 10.0.0.2.</summary>
    private static readonly byte[] s_frame = Convert.FromHexString("020000000002020000000001" + "0800" + "45000056000100004011" + "0000" + "0a0000010a000002" + "9c40270f00420000");

    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));
    private readonly FileStream _stream = new(Path.GetTempFileName(), FileMode.Create, FileAccess.Write, FileShare.Read, 4096, FileOptions.DeleteOnClose);

    public void Dispose() => _stream.Dispose();

    [Fact]
    public void Tshark_and_tcpdump_read_the_packets_of_two_nodes_in_order_and_with_their_pods()
    {
        var file = Open();
        file.AddInterface(s_second, new CapturedInterface(0, "shop/db-0", "net1", [], false, true));
        file.AddInterface(s_second, new CapturedInterface(1, null, "eth0", [], false, false));
        file.AddPackets(s_second, [Packet(0, 3), Packet(1, 2)]);
        _time.Advance(ReorderBuffer.Delay / 2);
        file.Flush();
        file.AddPackets(s_first, [Packet(0, 1) with { IsOutgoing = true }]);
        file.SetDrops(s_second, new InterfaceDrops(1, 77));
        file.Complete();

        Assert.Equal(
        [
            ["shop/web-0", "1800000000.000000001", "100", "42", "0x00000002", "9999"],
            ["node/node-b:eth0", "1800000000.000000002", "100", "42", "0x00000001", "9999"],
            ["shop/db-0:net1", "1800000000.000000003", "100", "42", "0x00000001", "9999"],
        ], Tshark.Read(_stream.Name, "!_ws.malformed",
            "frame.interface_name", "frame.time_epoch", "frame.len", "frame.cap_len", "frame.packet_flags_direction", "udp.dstport"));
        Assert.Contains("shop/web-0 → 10.0.0.2", LabCommand.Run("tshark", "-r", _stream.Name, "-N", "n"), StringComparison.Ordinal);
        var blocks = LabCommand.Run("tshark", "-r", _stream.Name, "-X", "read_format:MIME Files Format", "-V");
        Assert.Matches("Dropped Packets: 77", blocks);
        Assert.Equal(3, LabCommand.Run("sh", "-c", "tcpdump -nqr - <\"$0\"", _stream.Name).Split('\n').Count(line => line.Contains("UDP", StringComparison.Ordinal)));
        Assert.Equal((3, 77, _stream.Length), (file.Packets, file.Dropped, file.Bytes));
    }

    [Fact]
    public void A_packet_is_written_after_the_delay_whatever_its_nodes_clock_says()
    {
        var file = Open();
        file.AddPackets(s_first, [Packet(0, 3600 * Second)]);
        file.Flush();
        Assert.Equal(0, file.Packets);

        _time.Advance(ReorderBuffer.Delay);
        file.Flush();

        Assert.Equal(1, file.Packets);
    }

    [Theory]
    [InlineData(65_536, long.MaxValue, CaptureEndReason.SizeLimit)]
    [InlineData(1 << 20, 10, CaptureEndReason.CountLimit)]
    public void The_file_ends_whole_within_its_limit(long maxBytes, long maxPackets, CaptureEndReason limit)
    {
        var file = Open(maxBytes, maxPackets);
        file.AddPackets(s_first, [.. Enumerable.Range(0, 1000).Select(number => Packet(0, number))]);
        file.Complete();

        Assert.Equal(limit, file.ReachedLimit);
        Assert.InRange(_stream.Length, 1, maxBytes);
        Assert.True(file.Packets == maxPackets || _stream.Length > maxBytes - 100);
        Assert.Equal(file.Packets, Tshark.Read(_stream.Name, "udp", "frame.number").Length);
    }

    [Fact]
    public void A_name_stays_text_in_the_file()
    {
        var file = Open();
        file.AddInterface(s_first, new CapturedInterface(1, Marker.Text, "eth0", [], true, false));
        file.AddPackets(s_first, [Packet(1, 0)]);
        file.Complete();

        Marker.AssertHarmless(Assert.Single(Assert.Single(Tshark.Read(_stream.Name, "udp", "frame.interface_name"))));
    }

    private static CapturedPacket Packet(int number, long nanoseconds) => new(number, Start + nanoseconds, false, 100, s_frame);

    private CaptureFile Open(long maxBytes = CaptureLimits.DefaultBytes, long maxPackets = long.MaxValue)
    {
        var file = new CaptureFile(_stream, "a test", maxBytes, maxPackets, _time);
        file.AddInterface(s_first, new CapturedInterface(0, "shop/web-0", "eth0", [IpAddress.Parse("10.0.0.1"), IpAddress.Parse("fd00::1")], true, false));
        return file;
    }
}
