namespace Fabric.Messages.Tests;

public sealed class RuntimeConfigTests
{
    private static readonly RuntimeConfig s_wanted = new(
        [new HostPort(8080, 80, "tcp", null), new HostPort(53, 53, "udp", IpAddress.Parse("2001:db8::1"))], new Bandwidth(null, new RateLimit(1_000_000, 2_000)));

    [Fact]
    public void An_event_that_an_older_release_has_kept_without_it_still_has_it_by_its_digest()
    {
        var requested = (PortEvent.AttachmentRequested)NodeEventSamples.All["attachment-requested-1"];
        var kept = requested with { ConfigurationDigest = s_wanted.AppendTo("sha256:77aa") + ";mac=0a:58:00:00:00:01" };

        Assert.Equal(s_wanted, kept.Runtime);
        Assert.Same(RuntimeConfig.None, requested.Runtime);
        // The digest of an interface that annotations ask for begins with that of the runtime's own.
        Assert.Same(RuntimeConfig.None, (kept with { OwnerInterface = new InterfaceName("eth0") }).Runtime);
        Assert.Equal("sha256:77aa", RuntimeConfig.None.AppendTo("sha256:77aa"));
    }

    [Theory]
    [InlineData("tcp", null, "tcp", null, true)]
    [InlineData("tcp", null, "udp", null, false)]
    [InlineData("tcp", "192.0.2.1", "tcp", null, true)]
    [InlineData("tcp", "192.0.2.1", "tcp", "192.0.2.2", false)]
    [InlineData("tcp", "192.0.2.1", "tcp", "0.0.0.0", true)]
    [InlineData("tcp", "192.0.2.1", "tcp", "::", false)]
    [InlineData("tcp", "::", "tcp", "2001:db8::1", true)]
    public void Host_ports_overlap_where_a_packet_would_belong_to_both(string one, string? at, string other, string? where, bool overlap)
    {
        var (first, second) = (Port(one, at), Port(other, where));
        Assert.Equal((overlap, overlap), (first.Overlaps(second), second.Overlaps(first)));
        Assert.False(first.Overlaps(second with { Port = 81 }));
    }

    private static HostPort Port(string protocol, string? address) => new(80, 8080, protocol, address is null ? null : IpAddress.Parse(address));
}
