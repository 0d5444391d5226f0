using System.Reflection;
using Fabric.Agent.Features;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.History;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests.Pipeline;

/// <summary><see cref="ReservationCheck"/> sees only reserved numbers. These tests find numbers that are used without a reservation.</summary>
public sealed class ReservationCoverageTests
{
    private static readonly Reservation[] s_all = [.. AgentFeature.AllReservations.SelectMany(owner => owner.Items)];
    private static readonly string[] s_document = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"));

    /// <summary>Subfields that combine reserved ones, or are a part of one.</summary>
    private static readonly string[] s_views =
    [
        "RegisterLayout.SourceAndNode", "RegisterLayout.SourceHighBits", "EgressLayout.CtReplyPath",
        "ServiceLayout.HasAffinity", "ServiceLayout.CtFromGatewayAndToService", "ServiceLayout.CtToServiceAndMasqueraded", "ServiceLayout.CtReplyPath",
        "ServiceLayout.AffinitySeed", "ServiceLayout.IsCurrentSeed",
    ];

    [Fact]
    public void Every_priority_constant_is_reserved_in_its_table()
    {
        var constants = Constants().Where(c => c.Field.DeclaringType!.DeclaringType?.Name.EndsWith("Priority", StringComparison.Ordinal) == true).ToList();

        Assert.NotEmpty(constants);
        Assert.All(constants, constant =>
        {
            var group = constant.Field.DeclaringType!.Name;
            var table = group == "Rules" ? nameof(PipelineTable.EgressPolicy) : group;
            Assert.Contains(Covering(NumberKind.Priority, constant.Value), r => r.Owner == constant.Owner && TableNames.Of(r.Table!.Value) == table);
        });
    }

    [Fact]
    public void Every_table_cookie_kind_and_packet_mark_of_a_feature_is_reserved()
    {
        Assert.All(Constants().Where(c => c.Owner != CoreReservations.Owner), constant =>
        {
            NumberKind? kind = constant.Value switch
            {
                PipelineTable => NumberKind.Table,
                FlowKind => NumberKind.CookieKind,
                uint when constant.Field.Name.EndsWith("Mark", StringComparison.Ordinal) => NumberKind.PacketMark,
                _ => null,
            };
            if (kind is not null)
                Assert.Contains(Covering(kind.Value, constant.Value), r => r.Owner == constant.Owner);
        });
    }

    [Fact]
    public void Every_subfield_of_a_layout_has_its_own_reservation()
    {
        var declared =
            from type in Types()
            // A filter bridge has registers of its own.
            where type.Type != typeof(Fabric.Compatibility.Agent.FilterLayout)
            from property in type.Type.GetProperties(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
            where property.PropertyType == typeof(Subfield) && !s_views.Contains($"{type.Type.Name}.{property.Name}")
            select new Reservations(type.Owner).Bits((Subfield)property.GetValue(null)!).Items[0].ToString();

        Assert.Equal(declared.Order(), s_all.Where(r => r.Kind == NumberKind.FieldBit).Select(r => r.ToString()).Order());
    }

    [Fact]
    public void The_documented_flows_have_reserved_priorities_and_cookie_kinds()
    {
        var flows = s_document.Where(line => line.StartsWith("cookie=", StringComparison.Ordinal)).Select(Flow.Parse).ToList();

        Assert.NotEmpty(flows);
        Assert.All(flows, flow =>
        {
            Assert.True(Cookie.TryRead(flow.Cookie, out var cookie));
            var owner = Assert.Single(Covering(NumberKind.CookieKind, cookie.Kind)).Owner;
            // A feature's flow for a pod or a peer has the core's cookie kind.
            Assert.Contains(Covering(NumberKind.Priority, flow.Priority), r => r.Table == flow.Table && (r.Owner == owner || owner == CoreReservations.Owner));
        });
    }

    /// <summary>This also pins the tables' numbers and names, which traces of old journals need.</summary>
    [Fact]
    public void The_document_lists_every_table_with_its_priorities()
    {
        string[] rows =
        [
            .. s_all.Where(r => r.Kind == NumberKind.Table).OrderBy(table => table.First)
                .Select(table => $"| {table.First} | {TableNames.Of((byte)table.First)} | {table.Owner} | {PrioritiesIn(table.First)} |"),
        ];

        var documented = s_document.SkipWhile(line => line != "| table | name | owner | priorities |").Skip(2).TakeWhile(line => line.Length > 0);

        Assert.True(rows.SequenceEqual(documented), $"docs/ovs-pipeline.md must list these tables:\n{string.Join('\n', rows)}");
    }

    [Fact]
    public void Only_the_table_of_session_affinity_is_not_monitored() =>
        Assert.Equal("ServiceAffinity", Assert.Single(FeatureTable.All, table => !table.IsMonitored).Name);

    private static string PrioritiesIn(uint table) => string.Join("; ",
        from priority in s_all.Distinct()
        where priority.Table == table && priority.Last != FlowPriority.Default
        orderby priority.First descending
        group priority.First == priority.Last ? $"{priority.First}" : $"{priority.First}–{priority.Last}" by priority.Owner into owner
        select $"{owner.Key} {string.Join(", ", owner)}");

    private static IEnumerable<Reservation> Covering(NumberKind kind, object number) =>
        s_all.Where(r => r.Kind == kind && r.Contains(Convert.ToUInt32(number, null)));

    private static IEnumerable<(string Owner, FieldInfo Field, object Value)> Constants() =>
        from type in Types()
        from constant in type.Type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
        where constant.IsLiteral
        select (type.Owner, constant, constant.GetValue(null)!);

    /// <summary>The types of the datapath, and of both projects of each feature.</summary>
    private static IEnumerable<(string Owner, Type Type)> Types() =>
    [
        .. typeof(FlowPriority).Assembly.GetTypes().Select(type => (CoreReservations.Owner, type)),
        .. from feature in AgentFeature.All
           let owner = feature.GetType().Namespace!.Split('.')[1]
           from type in feature.GetType().Assembly.GetTypes().Concat(Assembly.Load($"Fabric.{owner}").GetTypes())
           select (owner, type),
    ];
}
