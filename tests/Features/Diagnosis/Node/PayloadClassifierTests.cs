using System.Text;
using Fabric.Diagnosis.Agent;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class PayloadClassifierTests
{
    [Theory]
    [InlineData("HTTP/1.1 503 Secret\r\n", "HTTP 503")]
    [InlineData("\x15\x03\x03\0\x02\x02\x46", "the TLS alert protocol_version")]
    [InlineData("\x15\x03\x03\0\x02\x01\0", "another protocol")]
    [InlineData("\x16\x03\x03\0\x7a\x02", "TLS")]
    [InlineData("E\0\0\0\x40SFATAL\0C53300\0Msecret\0", "the PostgreSQL error 53300 (too many connections)")]
    [InlineData("\x17\0\0\0\xff\x10\x04secret", "the MySQL error 1040 (too many connections)")]
    [InlineData("-NOAUTH secret", "the Redis error NOAUTH")]
    [InlineData("-ERR secret", "another protocol")]
    public void A_reply_has_a_class_and_none_of_its_text(string bytes, string expected) =>
        Assert.Equal(expected, $"{PayloadClassifier.OfReply(Encoding.Latin1.GetBytes(bytes))}");

    [Fact]
    public void No_truncated_or_changed_reply_throws()
    {
        var random = new Random(1);
        string[] replies = ["HTTP/1.1 503 x", "\x14\x03\x03\0\x01\x01\x15\x03\x03\0\x02\x02\x46", "R\0\0\0\x08\0\0\0\0E\0\0\0\x40SFATAL\0C53300\0",
            "\x17\0\0\0\xff\x10\x04"];
        for (var round = 0; round < 20_000; round++)
        {
            var bytes = Encoding.Latin1.GetBytes(replies[round % replies.Length]);
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var reply = PayloadClassifier.OfReply(bytes.AsSpan(0, random.Next(bytes.Length + 1)));
            Assert.DoesNotContain($"{reply}", char.IsControl);
        }
    }

    [Theory]
    [InlineData("db", 5, "db.shop.svc db.svc db")]
    [InlineData("api.example.org", 2, "api.example.org api.example.org.shop.svc api.example.org.svc")]
    [InlineData("db.", 5, "db")]
    public void Names_are_tried_in_a_stub_resolvers_order(string name, int ndots, string expected) =>
        Assert.Equal(expected, string.Join(' ', DnsProbe.Candidates(name, ["shop.svc", "svc"], ndots)));
}
