using Fabric.Agent.Features;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Each test adds a feature to those of the agent.</summary>
public sealed class ReservationCheckTests
{
    private const PipelineTable FreeTable = (PipelineTable)250;
    private readonly Reservations _new = new("New");

    [Fact]
    public void The_agents_own_features_do_not_collide() => AssertAccepted(_new);

    [Theory]
    [InlineData(110, "core")]
    [InlineData(60, "Services")]
    public void A_table_has_one_owner(byte table, string owner) => AssertRefused(_new.Tables([new((PipelineTable)table, "Mine")]),
        $"table {table} (New) collides with table {table} ({owner})",
        $"priority 0 in table {table} (New) collides with priority 0 in table {table} ({owner})");

    [Theory]
    [InlineData(PipelineTable.Forward, 0, "0 in table 110 (core)")]
    [InlineData(PipelineTable.Forward, 150, "150 in table 110 (core)")]
    [InlineData(PipelineTable.Forward, 155, "155 in table 110 (Routing)")]
    [InlineData(PipelineTable.EgressPolicy, 1, "1..65530 in table 90 (Policy)")]
    [InlineData(PipelineTable.EgressPolicy, 65_530, "1..65530 in table 90 (Policy)")]
    public void A_priority_has_one_owner_in_a_table(PipelineTable table, ushort priority, string taken) =>
        AssertRefused(_new.Priorities(table, priority), $"priority {priority} in table {(byte)table} (New) collides with priority {taken}");

    [Fact]
    public void An_owner_may_repeat_a_priority() => AssertAccepted(_new.Table(FreeTable).Priorities(FreeTable, 100, 100));

    [Fact]
    public void A_priority_may_be_shared_explicitly() => AssertAccepted(_new.SharedPriority(PipelineTable.Forward, 155, otherOwner: "Routing"));

    [Fact]
    public void Sharing_covers_only_the_named_owner() => AssertRefused(_new.SharedPriority(PipelineTable.Output, 310, otherOwner: "core"),
        "priority 310 in table 150 (New) collides with priority 310 in table 150 (Egress)");

    [Fact]
    public void Sharing_an_unused_priority_is_refused() => AssertRefused(_new.SharedPriority(PipelineTable.Forward, 999, otherOwner: "core"),
        "priority 999 in table 110 (New) is shared with core, which does not reserve it");

    [Fact]
    public void A_priority_needs_a_reserved_table() =>
        AssertRefused(_new.Priorities(FreeTable, 1), "priority 1 in table 250 (New) is in a table that is not reserved");

    [Fact]
    public void Bits_of_registers_and_connections_have_one_owner() => AssertRefused(
        _new.Bits(OxmField.Registers[0][6, 6], OxmField.Registers[3][15, 20], OxmField.CtMark[3, 3], OxmField.CtLabel[40, 41]),
        "reg0[6] (New) collides with reg0[6] (Services)",
        "reg3[15..20] (New) collides with reg3[0..15] (core)",
        "ct_mark[3] (New) collides with ct_mark[3] (Egress)",
        "ct_label[40..41] (New) collides with ct_label[32..63] (core)");

    [Fact]
    public void The_bits_of_one_owner_do_not_overlap() =>
        AssertRefused(_new.Bits(OxmField.Registers[13][24, 31], OxmField.Registers[13][31, 31]), "reg13[31] (New) collides with reg13[24..31] (New)");

    [Fact]
    public void An_alias_of_a_register_is_refused() => Assert.Throws<ArgumentException>(() => _new.Bits(OxmField.XXRegisters[0].All));

    [Theory]
    [InlineData(15, "core")]
    [InlineData(8, "Encryption")]
    public void A_cookie_kind_has_one_owner(byte kind, string owner) =>
        AssertRefused(_new.CookieKinds((FlowKind)kind), $"cookie kind {kind} (New) collides with cookie kind {kind} ({owner})");

    [Theory]
    [InlineData(0xfab4_0001, "0xfab40001 (Encryption)")]
    [InlineData(0xfab1_0fff, "0xfab10000..0xfab10fff (Egress)")]
    [InlineData(0xfab9_4000, "bit 14 (core)")]
    [InlineData(0xfac0_0001, "bit 22 (VirtualIps)")]
    public void A_packet_mark_is_unique_and_sets_no_reserved_bit(uint mark, string taken) =>
        AssertRefused(_new.Numbers(NumberKind.PacketMark, mark), $"packet mark 0x{mark:x} (New) collides with packet mark {taken}");

    [Fact]
    public void A_reserved_bit_is_found_between_the_ends_of_a_range_of_marks() => AssertRefused(_new.Range(NumberKind.PacketMark, 1, 0x1_0000),
        "packet mark 0x1..0x10000 (New) collides with packet mark bit 14 (core)",
        "packet mark 0x1..0x10000 (New) collides with packet mark bit 15 (core)");

    [Fact]
    public void A_packet_mark_bit_is_unique_and_set_in_no_mark() => AssertRefused(_new.PacketMarkBits(0x40_0800),
        "packet mark bit 11 (New) collides with packet mark 0xfab10000..0xfab10fff (Egress)",
        "packet mark bit 22 (New) collides with packet mark bit 22 (VirtualIps)");

    [Theory]
    [InlineData(NumberKind.ConntrackZone, 7u, "conntrack zone 7 (New) collides with conntrack zone 0..4011 (core)")]
    [InlineData(NumberKind.Meter, 40_000u, "meter 40000 (New) collides with meter 32768..131071 (DomainNames)")]
    [InlineData(NumberKind.RoutingTable, 0xfab0_0004, "routing table 0xfab00004 (New) collides with routing table 0xfab00004 (Encryption)")]
    [InlineData(NumberKind.RoutingRule, 6415u, "routing rule priority 6415 (New) collides with routing rule priority 6415 (Routing)")]
    public void Zones_meters_and_routing_numbers_have_one_owner(NumberKind kind, uint number, string problem) =>
        AssertRefused(_new.Numbers(kind, number), problem);

    [Fact]
    public void Impossible_numbers_are_refused() => AssertRefused(_new.Table((PipelineTable)254).CookieKinds((FlowKind)16).Range(NumberKind.Meter, 9, 0),
        "table 254 (New) exceeds the maximum of 253", "cookie kind 16 (New) exceeds the maximum of 15", "meter 9..0 (New) is an empty range");

    [Fact]
    public void Numbers_next_to_reserved_ones_are_accepted() => AssertAccepted(_new
        .CookieKinds((FlowKind)14)
        .Priorities(PipelineTable.EgressPolicy, 65_531)
        .Bits(OxmField.Registers[3][16, 31])
        .Range(NumberKind.PacketMark, 0xfab1_1000, 0xfab1_3fff));

    private static void AssertAccepted(Reservations feature)
    {
        ReservationCheck.Verify([.. AgentFeature.AllReservations, feature]);
        ReservationCheck.Verify([feature, .. AgentFeature.AllReservations]);
    }

    private static void AssertRefused(Reservations feature, params string[] problems)
    {
        var error = Assert.Throws<InvalidOperationException>(() => ReservationCheck.Verify([.. AgentFeature.AllReservations, feature]));
        Assert.Equal(problems, error.Message.Split('\n').Skip(1));
        Assert.Throws<InvalidOperationException>(() => ReservationCheck.Verify([feature, .. AgentFeature.AllReservations]));
    }
}
