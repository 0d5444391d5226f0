using System.Net;
using Fabric.DomainNames.Agent;
using Fabric.Lab;
using static Fabric.Lab.DnsFrames;

namespace Fabric.Node.Tests.DomainNames;

/// <summary>Which of a pod's TCP segments reach its resolver. In the first connection, the resolver's bytes begin at 1000, and the pod's at 50.</summary>
[Trait("Feature", "domain-names")]
public sealed class TcpAdmissionTests
{
    private const uint First = 1000, PodFirst = 50;

    private static readonly byte[] s_answer = DnsWire.Framed(DnsWire.Answer(DnsWire.Query("allowed.test", v6: false)));
    private static readonly uint s_next = First + (uint)s_answer.Length;

    private readonly MessageReader _reader = new();
    private IPAddress _resolver = IPAddress.None;

    public static TheoryData<string> Resolvers => ["10.96.0.10", "fd00:96::a"];

    [Theory]
    [InlineData("10.96.0.10", Syn)]
    [InlineData("10.96.0.10", Rst)]
    [InlineData("fd00:96::a", Syn)]
    [InlineData("fd00:96::a", Rst)]
    public void A_connection_whose_handshake_is_lost_does_not_continue_the_previous_one(string resolver, byte flags)
    {
        Connect(resolver);
        Assert.Equal(1, Receive(First, Ack, s_answer));

        Assert.True(Admits(7000, 0, flags));

        // The second connection begins 20 bytes before the first one's end. Its first answer has a record that looks like a message.
        Assert.Equal(0, Receive(s_next - 20, Ack, [.. new byte[20], .. s_answer]));
        Receive(First - 1, Syn | Ack, []);
        Assert.Equal(0, Receive(First, Ack, s_answer));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void After_an_unseen_handshake_the_connection_goes_on_and_a_late_handshake_does_not_count(string resolver)
    {
        _resolver = IPAddress.Parse(resolver);
        Assert.True(Admits(PodFirst - 1, 0, Syn));

        Assert.True(Admits(PodFirst, First - 20, Ack));

        Assert.True(Admits(7000, 0, Syn));
        Receive(First - 1, Syn | Ack, []);
        Assert.Equal(0, Receive(First, Ack, s_answer));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void A_pod_acknowledges_only_what_the_agent_has_read(string resolver)
    {
        Connect(resolver);
        Assert.Equal([First], Admitted(First - 1, First, First + 1));
        Assert.False(Admits(PodFirst, First, flags: 0));

        Receive(First, Ack, s_answer);
        Receive(s_next + 10, Ack, [1]);
        Assert.Equal([First, s_next], Admitted(First - 1, First, s_next, s_next + 1, s_next + 11));

        Receive(s_next, Fin | Ack, new byte[12]);
        Assert.Equal([s_next + 13], Admitted(s_next + 13, s_next + 14));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void A_repeated_SYN_keeps_the_stream_and_a_new_handshake_begins_another(string resolver)
    {
        Connect(resolver);
        Assert.False(Admits(PodFirst - 1, 0, Syn));
        Assert.Equal(1, Receive(First, Ack, s_answer));

        Assert.False(Admits(7000, 0, Syn, s_answer));
        Assert.True(Admits(7000, 0, Syn));
        Assert.True(Admits(7000, 0, Syn));
        Receive(8999, Syn | Ack, []);

        Assert.True(Admits(7001, 9000, Ack));
        Assert.Equal(1, Receive(9000, Ack, s_answer));
    }

    [Theory]
    [MemberData(nameof(Resolvers))]
    public void An_unknown_connection_goes_on_unread_and_its_fragments_are_dropped(string resolver)
    {
        _resolver = IPAddress.Parse(resolver);
        var fragments = IpPacket.Split(TcpFromPod(_resolver, PodFirst, First, Ack, new byte[2000]), 1500, id: 1);

        Assert.True(Admits(PodFirst, First, Ack));
        Assert.Equal(0, Receive(First, Ack, s_answer));
        Assert.DoesNotContain(fragments, fragment => _reader.Admit(IpPacket.Read(fragment)!.Value, default));
    }

    private void Connect(string resolver)
    {
        _resolver = IPAddress.Parse(resolver);
        Assert.True(Admits(PodFirst - 1, 0, Syn));
        Receive(First - 1, Syn | Ack, []);
    }

    private uint[] Admitted(params uint[] acknowledgments) => [.. acknowledgments.Where(number => Admits(PodFirst, number, Ack))];

    private bool Admits(uint sequence, uint acknowledgment, byte flags, params byte[] data) =>
        _reader.Admit(IpPacket.Read(TcpFromPod(_resolver, sequence, acknowledgment, flags, data))!.Value, default);

    /// <returns>The number of messages that are read.</returns>
    private int Receive(uint sequence, byte flags, byte[] data) =>
        _reader.Read(IpPacket.Read(Tcp(_resolver, sequence, flags, data, acknowledgment: PodFirst))!.Value, default).Messages.Count;
}
