using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.TestSetup;
using OfPort = Fabric.Messages.OfPort;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Node states with pods and policies.</summary>
internal static class PolicyStates
{
    internal static readonly PersistenceId Stream = PoliciesChanged.Stream(new NodeName("node-1"));

    /// <summary>A node's state that knows its bridge and nothing else.</summary>
    internal static NodeState Of(BridgeEvent.BridgeConfigured bridge) => NodeState.Initial with
    {
        Bridge = NodeState.Initial.Bridge with { Configured = bridge },
        Observed = NodeState.Initial.Observed.SetItem(Stream, 1),
    };

    /// <summary>The bridge's configuration that leads to these parameters.</summary>
    internal static BridgeEvent.BridgeConfigured BridgeOf(NetworkParameters network, params ImmutableArray<Cidr> services) => new(
        "br-fabric", "netdev", 1, new InterfaceName("fabric-gw"), network.Gateway!.Mac, network.Gateway.Port, new InterfaceName("fabric-tunnel"),
        network.TunnelPort, OverlayKind.Vxlan, network.OverlayUdpPort, network.Vni, 1450, network.ConntrackZone, network.ClusterCidrs,
        network.Gateway.PodCidrs, network.LocalVteps, services);

    /// <summary>Attaches the pod <c>default/NAME</c>.</summary>
    internal static NodeState WithPod(
        this NodeState state, string name, int ofPort, ImmutableArray<IpAddress> addresses, NetworkName? network = null)
    {
        var attachment = AttachmentOf(name, network);
        var requested = new PortEvent.AttachmentRequested(attachment, new NetworkName("pods"), "digest", new SandboxRef("/run/netns/a", 4, 1),
            new InterfaceName(string.Create(CultureInfo.InvariantCulture, $"fab{ofPort}")), new MacAddress(0x0a_58_00_00_00_00 + (ulong)ofPort), 1400,
            new PodRef("default", name, $"uid-{name}"), Bridge.Id("br-fabric"), [], [], "static",
            [.. addresses.Select(a => new AddressPrefix(a, a.IsV6 ? 64 : 24))], [], 1, "boot",
            network is { } other ? new VirtualAttachment(other, []) : null);
        var port = PortState.Absent.Apply(requested).Apply(new PortEvent.OfPortAssigned(new OfPort((ushort)ofPort)));
        return state with { Ports = state.Ports.SetItem(attachment, port) };
    }

    internal static NodeState WithoutPod(this NodeState state, string name, NetworkName? network = null) =>
        state with { Ports = state.Ports.Remove(AttachmentOf(name, network)) };

    internal static NodeState With(this NodeState state, PoliciesChanged change) =>
        state.With(state.Policies.Apply(state.Policies.SequenceNr + 1, change));

    /// <summary>The flows of policies alone.</summary>
    internal static ImmutableArray<Flow> PolicyFlowsOf(NodeState state) =>
        [.. AgentTestOptions.NewFlowPlan().Compute(state).Where(owned => owned.Key.Kind == PolicyOwner.Kind)
            .SelectMany(owned => owned.Value).Select(f => f.Flow)];

    internal static PolicyRule Rule(uint id, PolicyDirection direction, ImmutableArray<string>? peers, params ImmutableArray<PortRange> ports) => new(
        id, new PolicyRef("NetworkPolicy", "default", "db"), "ingress[0]", direction, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null, peers,
        ports.IsEmpty ? null : ports);

    private static AttachmentId AttachmentOf(string name, NetworkName? network) =>
        AttachmentId.Parse(network is { } other ? $"{name}/{other}" : $"{name}/eth0");
}
