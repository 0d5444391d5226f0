using System.Net;
using Fabric.DomainNames.Agent;
using Fabric.Lab;

namespace Fabric.Node.Tests.DomainNames;

/// <summary>From frames to the addresses of a question.</summary>
[Trait("Feature", "domain-names")]
public sealed class DnsMessageTests
{
    private static readonly IPAddress s_first = IPAddress.Parse("192.0.2.1"), s_second = IPAddress.Parse("2001:db8::2");

    private static readonly byte[] s_query = DnsWire.Query("Www.Example.org", v6: false);

    public static TheoryData<string> Resolvers => ["10.96.0.10", "fd00:96::a"];

    [Fact]
    public void A_chain_gives_all_its_names_and_its_lowest_TTL_in_any_order_and_case() => Assert.Equal(
        "www.example.org edge.cdn.test,host.cdn.test 192.0.2.1/20 2001:db8::2/5",
        Read(DnsWire.Address("HOST.cdn.test", s_first, 60), DnsWire.Alias("edge.cdn.test", "host.CDN.test", 20), DnsWire.Alias(null, "edge.cdn.test", 300),
            DnsWire.Address("host.cdn.test", s_second, 5), DnsWire.Address("unrelated.test", s_first, 60), DnsWire.Alias("unrelated.test", "host.cdn.test", 1)));

    [Fact]
    public void A_name_without_its_search_domain_is_the_one_that_the_application_asked_for() => Assert.Equal(
        "www.example www.example.org 192.0.2.1/30", Read(DnsWire.Alias(null, "www.example", 30), DnsWire.Address("www.example", s_first, 30)));

    [Fact]
    public void A_dot_inside_a_label_is_no_separator() => Assert.Equal(
        @"www.example.org a\046allowed.test 192.0.2.1/30", Read(DnsWire.Alias(null, "a|allowed.test", 30), DnsWire.Address("a|allowed.test", s_first, 30)));

    [Theory]
    [InlineData(0x8000_0000, 0)]
    [InlineData(0x7fff_ffff, 604_800)]
    public void A_TTL_is_between_0_and_a_week(uint ttl, int seconds) =>
        Assert.Equal($"www.example.org  192.0.2.1/{seconds}", Read(DnsWire.Address(null, s_first, ttl)));

    [Theory]
    [InlineData(1, null, "192.0.2.1/30 2001:db8::2/30", null)]
    [InlineData(1, "pool.cdn.test", "192.0.2.1/30 2001:db8::2/30", "pool.cdn.test")]
    [InlineData(0, "pool.cdn.test", "", "pool.cdn.test")]
    [InlineData(0, null, "", null)]
    public void An_HTTPS_record_points_to_its_target_and_its_hints_count_only_for_its_own_name(int priority, string? target, string addresses, string? link)
    {
        var record = DnsWire.Binding(priority, target, 30, s_first, s_second);

        var response = DnsResponse.Read(DnsWire.Answer(s_query, record))!;

        Assert.Equal($"www.example.org  {addresses}", Read(record));
        Assert.Equal(link, response.Links.SingleOrDefault()?.Target);
        Assert.All(response.Targets, other => Assert.Empty(other.Addresses));
    }

    [Fact]
    public void An_IPv4_mapped_address_is_its_IPv4_address_in_records_hints_and_the_additional_section()
    {
        var mapped = s_first.MapToIPv6();
        var service = DnsWire.AnswerWithAdditional(s_query, [DnsWire.Service("a.test", 30)], DnsWire.Address("a.test", mapped, 30));

        Assert.Equal("www.example.org  192.0.2.1/30 2001:db8::2/30", Read(DnsWire.Address(null, mapped, 30), DnsWire.Address(null, s_second, 30)));
        Assert.Equal("www.example.org  192.0.2.1/30", Read(DnsWire.Binding(1, null, 30, mapped)));
        Assert.Equal("192.0.2.1", $"{DnsResponse.Read(service)!.Targets.Single().Addresses.Single().Address}");
    }

    [Fact]
    public void A_CNAME_loop_is_malformed() =>
        Assert.Null(Read(DnsWire.Alias(null, "a.test", 1), DnsWire.Alias("a.test", "www.example.org", 1), DnsWire.Address("a.test", s_first, 1)));

    [Theory]
    [InlineData(2, 0x01)]
    [InlineData(3, 0x83)]
    [InlineData(2, 0xa9)]
    public void A_query_an_error_and_an_update_have_no_addresses(int at, byte flags)
    {
        var message = DnsWire.Answer(s_query, DnsWire.Address(null, s_first, 30));
        message[at] = flags;

        Assert.Empty(DnsResponse.Read(message)?.Addresses ?? []);
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void Fragments_in_any_order_and_twice_give_the_message(string resolver)
    {
        var random = new Random(1);
        for (var round = 0; round < 200; round++)
        {
            var (message, mtu) = (Bytes(random, random.Next(1, 9000)), random.Next(576, 1501));
            var fragments = IpPacket.Split(DnsFrames.Udp(IPAddress.Parse(resolver), message), mtu, id: 9).ToArray();
            random.Shuffle(fragments);

            Assert.All(fragments, fragment => Assert.InRange(fragment.Length - 14, 1, mtu));
            Assert.Equal([message], ReadAll([.. fragments[..^1], .. fragments]));
        }
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void Segments_in_any_order_with_overlaps_and_wrapping_numbers_give_each_message_once(string resolver)
    {
        var (random, from) = (new Random(2), IPAddress.Parse(resolver));
        for (var round = 0; round < 200; round++)
        {
            byte[][] messages = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => Bytes(random, random.Next(1, 20_000)))];
            var (stream, first) = (messages.SelectMany(DnsWire.Framed).ToArray(), uint.MaxValue - (uint)random.Next(30_000));
            var segments = new List<ReadOnlyMemory<byte>>();
            for (var at = 0; at < stream.Length; at += 1000)
                segments.Add(DnsFrames.Tcp(from, first + 1 + (uint)at, DnsFrames.Ack, stream[at..Math.Min(stream.Length, at + 1000 + random.Next(400))]));

            Assert.Equal(messages, ReadAll([DnsFrames.Tcp(from, first, DnsFrames.Syn, []), .. segments.OrderBy(_ => random.Next()), segments[0]]));
        }
    }

    [Fact]
    public void Unfinished_streams_are_given_up_beyond_the_limit_and_the_newest_goes_on()
    {
        var (from, framed) = (IPAddress.Parse("10.96.0.10"), DnsWire.Framed([.. DnsWire.Answer(s_query)[..12], .. new byte[60_000 - 12]]));
        var begun = Enumerable.Range(1, 1000).Select(port => (ReadOnlyMemory<byte>)DnsFrames.Tcp(from, 0, DnsFrames.Ack, framed[..^1], port));

        Assert.Single(ReadAll([.. begun, .. new[] { 1, 1000 }.Select(port => DnsFrames.Tcp(from, 60_001, DnsFrames.Ack, [0], port))]));
    }

    [Fact]
    public void After_missed_bytes_reading_resumes_at_the_next_message_and_a_late_retransmission_counts_too()
    {
        var (random, from) = (new Random(4), IPAddress.Parse("10.96.0.10"));
        for (var round = 0; round < 500; round++)
        {
            byte[][] messages =
                [.. Enumerable.Range(1, 6).Select(count => DnsWire.Answer(s_query, [.. Enumerable.Repeat(DnsWire.Address(null, s_first, 9), count)]))];
            var next = uint.MaxValue - 100;
            ReadOnlyMemory<byte>[] syn = round % 2 == 0 ? [DnsFrames.Tcp(from, next - 1, DnsFrames.Syn, [])] : [];
            var segments = messages.Select(DnsWire.Framed).SelectMany(m => random.Next(1, m.Length) is var cut ? new[] { m[..cut], m[cut..] } : [])
                .Select(part => (ReadOnlyMemory<byte>)DnsFrames.Tcp(from, (next += (uint)part.Length) - (uint)part.Length, DnsFrames.Ack, part)).ToArray();
            var missed = random.Next(2, 8);
            ReadOnlyMemory<byte>[] seen = [.. syn, .. segments[..missed], .. segments[(missed + 1)..]];

            Assert.Equal(messages.Where((_, at) => at != missed / 2), ReadAll(seen));
            Assert.Equal(messages, ReadAll([.. seen, segments[missed]]).OrderBy(message => message.Length));
        }
    }

    [Fact]
    public void Only_the_targets_of_SRV_records_get_addresses_from_the_additional_section()
    {
        var message = DnsWire.AnswerWithAdditional(s_query, [DnsWire.Service("a.test", 30)],
            DnsWire.Address("A.test", s_first, 30), DnsWire.Address("a.test", s_second, 30), DnsWire.Address("b.test", s_first, 30));

        var target = Assert.Single(DnsResponse.Read(message)!.Targets);

        Assert.Equal(("a.test", 2), (target.Name, target.Addresses.Length));
    }

    [Fact]
    public void Damaged_frames_never_throw()
    {
        var (random, reader) = (new Random(3), new MessageReader());
        var answer = DnsWire.Answer(s_query, DnsWire.Alias(null, "a.test", 1), DnsWire.Address("a.test", s_first, 30), DnsWire.Address("a.test", s_second, 30),
            DnsWire.Binding(1, "b.test", 30, s_first, s_second));
        byte[][] frames =
        [
            .. new[] { s_first, s_second }.SelectMany(from => (byte[][])[DnsFrames.Udp(from, answer),
                DnsFrames.Tcp(from, 1, DnsFrames.Syn, DnsWire.Framed(answer)),
                .. IpPacket.Split(DnsFrames.Udp(from, answer), 96, id: 1).Select(fragment => fragment.ToArray())]),
        ];
        var read = 0;

        for (var round = 0; round < 20_000; round++)
        {
            var whole = frames[random.Next(frames.Length)];
            var frame = whole[..(random.Next(8) == 0 ? random.Next(1, whole.Length) : whole.Length)];
            for (var changes = random.Next(4); changes > 0; changes--)
                frame[random.Next(frame.Length)] = (byte)random.Next(256);

            _ = IpPacket.Split(frame, 96, id: 1).Count();
            if (IpPacket.Read(frame) is { } packet)
                read += reader.Read(packet, default).Count(message => DnsResponse.Read(message) is { Addresses.IsEmpty: false });
        }

        Assert.InRange(read, 1000, 19_000);
    }

    private static byte[] Bytes(Random random, int count) => [.. Enumerable.Range(0, count).Select(_ => (byte)random.Next(256))];

    private static byte[][] ReadAll(ReadOnlyMemory<byte>[] frames) => new MessageReader() is var reader
        ? [.. frames.SelectMany(frame => reader.Read(IpPacket.Read(frame)!.Value, default)).Select(message => message.ToArray())] : [];

    private static string? Read(params byte[][] records) => DnsResponse.Read(DnsWire.Answer(s_query, records)) is { } response
        ? $"{response.Name} {string.Join(',', response.Aliases)} {string.Join(' ', response.Addresses.Select(a => $"{a.Address}/{a.TtlSeconds}"))}" : null;
}
