using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.Services;
using Fabric.TestSetup;
using ConnectionTuple = Fabric.Messages.ConnectionTuple;

namespace Fabric.Node.Tests.Policies;

/// <summary>The flows for open connections from the pod client to a Service, which kube-proxy has translated to port 5432 of some servers.</summary>
[Trait("Feature", "policies")]
public sealed class HostTranslationTests
{
    private const string Client = "10.244.1.20", Service = "10.96.0.7", Allowed = "198.51.100.1", Other = "198.51.100.2";

    private readonly FlowPlan _plan = AgentTestOptions.NewFlowPlan();

    [Theory]
    [InlineData(true, Allowed)]
    [InlineData(true, Client)]
    [InlineData(false, Other)]
    [InlineData(false, Allowed, Other)]
    public void They_go_on_only_if_the_rules_allow_all_their_servers(bool goOn, params string[] servers)
    {
        Translate(servers);

        Assert.Equal(goOn, Passes(Selected(PolicyAction.Accept, Allowed), ConnectionState.Established));
    }

    [Fact]
    public void They_open_neither_new_connections_nor_other_ports()
    {
        Translate(Allowed);
        var state = Selected(PolicyAction.Accept, Allowed);

        Assert.False(Passes(state, ConnectionState.New));
        Assert.False(Passes(state, ConnectionState.Established, port: 444));
    }

    [Fact]
    public void A_later_deny_rule_for_the_server_ends_them_although_the_pod_is_not_isolated()
    {
        Translate(Allowed);

        Assert.True(Passes(Selected(PolicyAction.Deny, Other), ConnectionState.Established));
        Assert.False(Passes(Selected(PolicyAction.Deny, Allowed), ConnectionState.Established));
    }

    [Fact]
    public void Their_flows_go_with_them()
    {
        var state = Selected(PolicyAction.Accept, Allowed);
        Translate(Allowed);
        Assert.True(Passes(state, ConnectionState.Established));

        Translate();

        Assert.False(Passes(state, ConnectionState.Established));
    }

    [Theory]
    [InlineData(Service, true, true)]
    [InlineData("172.30.0.1", true, true)]
    [InlineData("10.96.0.8", true, false)]
    [InlineData("10.96.0.8", false, true)]
    public void Those_to_another_proxys_Service_are_left_to_the_rules_once_the_Services_are_known(string dialled, bool hasSynced, bool isKept)
    {
        var frontend = new ServiceFrontend(1, "shop", "db", "", PortRange.Tcp, 443, [new(IpAddress.Parse(Service), ServiceAddressKind.Cluster)], 0, []);
        var state = Selected(PolicyAction.Accept, Allowed).With(ServiceState.Empty.With([frontend], []).With(ServiceScope.Pods, hasSynced));

        var kept = HostTranslation.ReplacedByBridge([new(To(dialled, 443), To(Allowed, 5432))], state);

        Assert.Equal(isKept, !kept.IsEmpty);
    }

    private static ConnectionTuple To(string target, ushort port) => new(IpAddress.Parse(Client), IpAddress.Parse(target), PortRange.Tcp, port);

    /// <summary>The pod has one egress rule, and is isolated if that allows.</summary>
    private static NodeState Selected(PolicyAction action, string server) => PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network))
        .WithPod("client", 20, [IpAddress.Parse(Client)])
        .With(new PoliciesChanged("a policy", [PolicyStates.Rule(1, PolicyDirection.Egress, ["db"], PortRange.Parse("tcp/5432")) with { Action = action }], [],
            [new PeerSetChanged("db", [PolicyPeer.Parse($"{server}/32")], [])], [],
            [new PodPolicies("default", "client", null, false, false, action == PolicyAction.Accept, [new AppliedRule(1)])], []));

    private void Translate(params string[] servers) => _plan.Sources.OfType<PolicyFlowSource>().Single().HostTranslations =
        [.. servers.Select(server => new HostTranslation(To(Service, 443), To(server, 5432)))];

    private bool Passes(NodeState state, ConnectionState known, ushort port = 443)
    {
        var egress = _plan.Compute(state).Values.SelectMany(flows => flows).Select(planned => planned.Flow)
            .Where(flow => (PipelineTable)flow.Table is PipelineTable.EgressAdmin or PipelineTable.EgressPolicy or PipelineTable.EgressDefault);
        string[] around = ["ip actions=set_field:7000->reg2,ct(table=85,zone=5)", "table=110 actions=output:9"];
        var packet = Packet.From(Match.Any.Tcp().InPort(20).TpDst(port))
            .With(OxmField.IpSrc, IpAddress.Parse(Client).Bits).With(OxmField.IpDst, IpAddress.Parse(Service).Bits);
        return PacketTrace.Run(FlowTables.Of(egress.Concat(around.Select(Flow.Parse))), packet, new TraceOptions { Connections = [known] }).Verdict
            is TraceVerdict.Sent;
    }
}
