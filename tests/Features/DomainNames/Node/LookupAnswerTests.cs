using System.Net;
using Fabric.DomainNames.Agent;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Node.Tests.DomainNames;

[Trait("Feature", "domain-names")]
public sealed class LookupAnswerTests
{
    private static readonly byte[] s_empty = DnsWire.Answer(DnsWire.Query("API.ex|ample.test", v6: true));

    [Theory]
    [InlineData(0, "NODATA")]
    [InlineData(1, "FORMERR")]
    [InlineData(2, "SERVFAIL")]
    [InlineData(3, "NXDOMAIN")]
    [InlineData(5, "REFUSED")]
    [InlineData(9, "RCODE9")]
    public void An_error_has_its_code_and_its_question(byte code, string error) => Assert.Equal(
        (@"api.ex\046ample.test", true, error), Read(DnsWire.Error(s_empty, code)) is { } answer ? (answer.Name, answer.IsAaaa, answer.Error) : default);

    [Fact]
    public void An_answer_with_records_or_a_truncated_one_is_a_success()
    {
        Assert.Null(Read(DnsWire.Answer(s_empty, DnsWire.Address(null, IPAddress.IPv6Loopback, 1)))!.Value.Error);
        Assert.Null(Read([.. s_empty[..2], 0x83, .. s_empty[3..]])!.Value.Error);
    }

    [Fact]
    public void Queries_other_types_and_malformed_messages_are_ignored()
    {
        Assert.Null(Read(DnsWire.Query("api.test", v6: false)));
        Assert.Null(Read([.. s_empty[..^3], 12, 0, 1]));
        Assert.Null(Read([.. s_empty[..12], 0xc0, 12, 0, 1, 0, 1]));
        Assert.Null(Read(DnsWire.Answer(DnsWire.Query(string.Join('.', Enumerable.Repeat(new string('|', 63), 4)), v6: false))));
        Assert.All(Enumerable.Range(0, s_empty.Length), length => Assert.Null(Read(s_empty[..length])));
    }

    [Fact]
    public void Only_the_first_fragment_of_a_datagram_is_read()
    {
        var first = new IpPacket(default, PortRange.Udp, (byte[])[.. new byte[8], .. s_empty], new IpFragmentHeader(1, 0, HasMore: true));

        Assert.NotNull(LookupAnswer.ReadDatagram(11, first, default));
        Assert.Null(LookupAnswer.ReadDatagram(11, first with { Fragment = new IpFragmentHeader(1, 1400, HasMore: false) }, default));
    }

    private static LookupAnswer? Read(byte[] message) => LookupAnswer.Read(11, default, message, default);
}
