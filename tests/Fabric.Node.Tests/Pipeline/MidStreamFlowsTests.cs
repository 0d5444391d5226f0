using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.TestSetup;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Only its client's packets begin a TCP connection anew that the tracker has lost, whatever the ports are.</summary>
public sealed class MidStreamFlowsTests
{
    private static readonly IpAddress Pod = IpAddress.Parse("10.244.1.20"), Other = IpAddress.Parse("10.244.2.5");

    [Theory]
    [InlineData(5432, 40000)]
    [InlineData(50051, 40000)]
    [InlineData(50051, 20000)]
    [InlineData(80, 1023)]
    public void Only_the_client_recreates_the_lost_conntrack_entry_of_an_isolated_server(int server, int client)
    {
        foreach (var tables in new[] { Tables(ingress: true, egress: false, server), Tables(ingress: true, egress: true, server) })
        {
            Assert.True(Passes(tables, Other, client, Pod, server));
            Assert.False(Passes(tables, Pod, server, Other, client));
        }
    }

    [Theory]
    [InlineData(5432, 40000)]
    [InlineData(50051, 40000)]
    [InlineData(50051, 20000)]
    [InlineData(80, 1023)]
    public void An_isolated_client_recreates_its_lost_conntrack_entry_and_its_server_does_not(int server, int client)
    {
        // The pod has a server too, at another port.
        foreach (var tables in new[] { Tables(ingress: true, egress: true, 9999), Tables(ingress: false, egress: true, 9999) })
        {
            Assert.True(Passes(tables, Pod, client, Other, server));
            Assert.False(Passes(tables, Other, server, Pod, client));
        }
        Assert.True(Passes(Tables(ingress: true, egress: false, 9999), Pod, client, Other, server));
    }

    [Fact]
    public void Until_the_listening_ports_are_scanned_only_new_connections_pass()
    {
        var tables = Tables(ingress: true, egress: true, servers: null);
        Assert.False(Passes(tables, Pod, 40000, Other, 80));
        Assert.False(Passes(tables, Other, 40000, Pod, 80));
        Assert.True(Passes(tables, Pod, 40000, Other, 80, flags: 2));
        Assert.True(Passes(tables, Other, 40000, Pod, 80, flags: 2));
        Assert.True(Passes(tables, Other, 40000, IpAddress.Parse("10.244.1.21"), 80));
    }

    [Fact]
    public void If_listening_ports_cannot_be_scanned_the_ephemeral_port_identifies_the_client()
    {
        var tables = Tables(ingress: true, egress: true, new PodListeningPorts(null));
        Assert.True(Passes(tables, Pod, 40000, Other, 80));
        Assert.True(Passes(tables, Other, 40000, Pod, 80));
        Assert.False(Passes(tables, Pod, 80, Other, 40000));
        Assert.False(Passes(tables, Other, 80, Pod, 40000));
    }

    private static FlowTables Tables(bool ingress, bool egress, int port) =>
        Tables(ingress, egress, new PodListeningPorts([(ushort)port]));

    /// <summary>The tables up to the one where rules begin, for one pod whose policies judge these directions.</summary>
    private static FlowTables Tables(bool ingress, bool egress, PodListeningPorts? servers)
    {
        var state = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network)).WithPod("db", 20, [Pod])
            .With(new PoliciesChanged("a policy", [], [], [], [], [new PodPolicies("default", "db", null, false, ingress, egress, [])], []));
        var plan = AgentTestOptions.NewFlowPlan();
        if (servers is not null)
            plan.Sources.OfType<PolicyFlowSource>().Single().ListeningPorts =
                ImmutableDictionary<AttachmentId, PodListeningPorts>.Empty.Add(state.Ports.Keys.Single(), servers);
        var flows = plan.Compute(state).Values.SelectMany(f => f).Select(f => f.Flow)
            .Where(f => (PipelineTable)f.Table is PipelineTable.ConntrackState or PipelineTable.MidStream);
        return FlowTables.Of([.. flows, Flow.Parse("ip actions=set_field:0xfab->reg3,ct(table=50,zone=4011)"), Flow.Parse("table=85 actions=output:9")]);
    }

    private static bool Passes(FlowTables tables, IpAddress from, int fromPort, IpAddress to, int toPort, ushort flags = 0x10) =>
        PacketTrace.Run(tables, Packet.From(Match.Any.Ip().InPort(1).NwProto(PortRange.Tcp)).With(OxmField.IpSrc, from.Bits).With(OxmField.IpDst, to.Bits)
            .With(OxmField.TcpSrc, (uint)fromPort).With(OxmField.TcpDst, (uint)toPort).With(OxmField.TcpFlags, flags)).Verdict is TraceVerdict.Sent;
}
