using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Gives a node of a lab the flows, groups and nftables rules that an agent plans for its Services.</summary>
internal sealed record PlannedServices(PipelineNode Node, PipelineNode Peer)
{
    /// <summary>The tests of a class share their lab, and each begins with the flows of the last.</summary>
    private static readonly ConditionalWeakTable<PipelineNode, Flow[]> s_installed = [];

    public ServiceScope Scope { get; init; } = ServiceScope.Pods;

    public ImmutableArray<Cidr> NodePortCidrs { get; init; } = [];

    public bool HasLocalhostPorts { get; init; }

    public ImmutableArray<PodHostPort> HostPorts { get; init; } = [];

    /// <summary>Null if the peer runs the last release.</summary>
    public ImmutableArray<PodHostPort>? PeerHostPorts { get; init; } = ImmutableArray<PodHostPort>.Empty;

    public static string AddressOf(PipelineNode node, bool v6) => v6 ? $"fd00:30::{node.Address.Split('.')[3]}" : node.Address;

    public async Task ApplyAsync(ImmutableArray<ServiceFrontend> frontends, params PipelinePod[] pods)
    {
        var (state, source) = (StateOf(frontends), new ServiceFlowSource(NodePortCidrs));
        source.Start(state, Node.Parameters, hasMeters: false);
        Flow[] flows =
        [
            .. source.Update(ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>>.Empty, state).Values.SelectMany(f => f).Select(f => f.Flow),
            .. pods.SelectMany(pod => source.ForPod(Node.Parameters, pod.Endpoint)),
        ];
        var outdated = (s_installed.TryGetValue(Node, out var installed) ? installed : []).Select(flow => flow.Key).Except(flows.Select(flow => flow.Key));
        await using (var connection = await Node.ConnectAsync())
        {
            await connection.ApplyBundleAsync(
            [
                .. frontends.SelectMany(f => FrontendGroups.For(f, Scope)).Select(GroupMod.Set),
                .. outdated.Select(key => FlowMod.DeleteStrict(key)), .. flows.Select(FlowMod.Add),
            ]);
        }
        s_installed.AddOrUpdate(Node, flows);

        var setup = ServiceHostSetup.CreateFactory(NodePortCidrs, HasLocalhostPorts, 0)(state);
        Node.SetNodeRules(spec => setup.AddRules(spec) with { ServiceCidrs = [IPNetwork.Parse("10.96.0.0/12"), IPNetwork.Parse("fd00:10:96::/48")] },
            true, IPAddress.Parse(Node.Address), IPAddress.Parse(Peer.Address));
        Node.Ovs.Appctl("revalidator/wait");
    }

    private NodeState StateOf(ImmutableArray<ServiceFrontend> frontends)
    {
        var bridge = PolicyStates.BridgeOf(Node.Parameters) with { NodeAddresses = [IpAddress.Parse(AddressOf(Node, v6: true))] };
        var tunnel = new TunnelEvent.TunnelOpened(new NodeName("peer"), "uid", Peer.AsPeer.Vteps, Peer.AsPeer.PodCidrs,
            Addresses: [IpAddress.Parse(AddressOf(Peer, v6: true))]) { HostPorts = PeerHostPorts };
        var state = PolicyStates.Of(bridge) with { Tunnels = NodeState.Initial.Tunnels.Add(tunnel.Peer, tunnel) };
        return state.With(ServiceState.Empty.With(frontends, []).With(Scope, hasSynced: true).WithHostPorts(HostPorts));
    }
}
