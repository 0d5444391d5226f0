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

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void Fragments_that_contradict_each_other_give_no_message(string resolver)
    {
        var (one, other) = (Fragments(resolver, fill: 1), Fragments(resolver, fill: 2));

        Assert.Empty(ReadAll([one[0], one[1], other[1], other[2]]));
        Assert.Empty(ReadAll([one[2], other[2], other[0], other[1]]));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void A_fragment_does_not_complete_a_datagram_from_many_packets_earlier(string resolver)
    {
        var (one, other) = (Fragments(resolver, fill: 1), Fragments(resolver, fill: 2));
        var between = Enumerable.Repeat<ReadOnlyMemory<byte>>(DnsFrames.Udp(IPAddress.Parse(resolver), []), 100);

        Assert.All(ReadAll([one[0], .. between, other[1], other[2]]), Assert.Empty);
    }

    [Fact]
    public void Unfinished_streams_are_given_up_beyond_the_limit_and_the_newest_and_idle_ones_go_on()
    {
        var (from, framed) = (IPAddress.Parse("10.96.0.10"), DnsWire.Framed(new byte[60_000]));
        var begun = Enumerable.Range(1, 1000).SelectMany(port => (ReadOnlyMemory<byte>[])[Syn(from, port), Data(from, 0, framed[..^1], port)]);

        var messages = ReadAll([Syn(from), .. begun, Data(from, 60_001, [0], 1), Data(from, 60_001, [0], 1000), Data(from, 0, DnsWire.Framed([1]))]);

        Assert.Equal([60_000, 1], messages.Select(message => message.Length));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void The_content_of_a_record_is_never_taken_for_a_message(string resolver)
    {
        var (from, forged) = (IPAddress.Parse(resolver), DnsWire.Framed(DnsWire.Answer(s_query, DnsWire.Address(null, s_first, 30))));
        var genuine = DnsWire.Answer(DnsWire.Query("own.test", v6: false), DnsWire.Record(null, 16, 30, [(byte)forged.Length, .. forged]));
        var head = DnsWire.Framed(genuine)[..^forged.Length];
        var (first, second) = (Data(from, 0, head), Data(from, head.Length, forged));
        var others = Enumerable.Range(1, 3000).Select(port => Syn(from, port));

        Assert.Empty(ReadAll([second]));
        Assert.Empty(ReadAll([Syn(from), second]));
        Assert.Empty(ReadAll([Syn(from), first, .. others, second]));
        Assert.Empty(ReadAll([Syn(from), first, DnsFrames.Tcp(from, (uint)head.Length, DnsFrames.Rst, []), second]));
        Assert.Equal([genuine], ReadAll([Syn(from), second, first, second]));
        Assert.Equal([genuine], ReadAll([Syn(from), first, DnsFrames.Tcp(from, (uint)head.Length, DnsFrames.Fin, forged), second]));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void Another_connection_from_the_same_port_counts_only_from_its_own_handshake(string resolver)
    {
        var (from, framed) = (IPAddress.Parse(resolver), DnsWire.Framed(DnsWire.Answer(s_query)));

        Assert.Single(ReadAll([Syn(from), Data(from, 0, framed[..5]), Syn(from), Data(from, 0, framed)]));
        Assert.Empty(ReadAll([Syn(from), DnsFrames.Tcp(from, 0, DnsFrames.Fin, []), Data(from, 0, framed)]));
        Assert.Empty(ReadAll([Syn(from), Data(from, -100, [.. new byte[100], .. framed])]));
        Assert.Empty(ReadAll([Syn(from), Data(from, -100, []), Data(from, 0, framed)]));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void Only_data_that_will_never_be_read_is_reported_as_unframed(string resolver)
    {
        var (from, framed, reader) = (IPAddress.Parse(resolver), DnsWire.Framed([1, 2]), new MessageReader());
        var last = DnsFrames.Tcp(from, 0, DnsFrames.Fin, framed);

        Assert.Equal([false, true], Unframed(second: 0, Data(from, 0, []), last));
        // Keepalives, and a retransmission after the end.
        Assert.DoesNotContain(true, Unframed(second: 0, Syn(from), Data(from, -1, [0]), last, Data(from, 5, []), last));
        // A gap that is filled in time, and one that is not.
        Assert.DoesNotContain(true, Unframed(second: 10, Syn(from), Data(from, 4, framed)));
        Assert.DoesNotContain(true, Unframed(second: 14, Data(from, 12, framed), Data(from, 0, framed)));
        Assert.Equal([false], Unframed(second: 18, Data(from, 16, framed)));
        Assert.Equal([true, true], Unframed(second: 20, Data(from, 20, framed), Data(from, 8, framed)));

        bool[] Unframed(int second, params ReadOnlyMemory<byte>[] frames) =>
            [.. frames.Select(frame => reader.Read(IpPacket.Read(frame)!.Value, TimeSpan.FromSeconds(second)).Unframed is not null)];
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
                read += reader.Read(packet, default).Messages.Count(message => DnsResponse.Read(message) is { Addresses.IsEmpty: false });
        }

        Assert.InRange(read, 1000, 19_000);
    }

    private static byte[] Bytes(Random random, int count) => [.. Enumerable.Range(0, count).Select(_ => (byte)random.Next(256))];

    /// <summary>The handshake of a stream whose first byte has the sequence number 0.</summary>
    private static ReadOnlyMemory<byte> Syn(IPAddress from, int podPort = 0x8000) =>
        DnsFrames.Tcp(from, uint.MaxValue, DnsFrames.Syn | DnsFrames.Ack, [], podPort);

    private static ReadOnlyMemory<byte> Data(IPAddress from, int at, byte[] data, int podPort = 0x8000) =>
        DnsFrames.Tcp(from, (uint)at, DnsFrames.Ack, data, podPort);

    /// <summary>Three fragments, always with the same identification.</summary>
    private static ReadOnlyMemory<byte>[] Fragments(string resolver, byte fill) =>
        [.. IpPacket.Split(DnsFrames.Udp(IPAddress.Parse(resolver), [.. Enumerable.Repeat(fill, 4000)]), 1500, id: 9)];

    private static byte[][] ReadAll(ReadOnlyMemory<byte>[] frames) => new MessageReader() is var reader
        ? [.. frames.SelectMany(frame => reader.Read(IpPacket.Read(frame)!.Value, default).Messages).Select(message => message.ToArray())] : [];

    private static string? Read(params byte[][] records) => DnsResponse.Read(DnsWire.Answer(s_query, records)) is { } response
        ? $"{response.Name} {string.Join(',', response.Aliases)} {string.Join(' ', response.Addresses.Select(a => $"{a.Address}/{a.TtlSeconds}"))}" : null;
}
