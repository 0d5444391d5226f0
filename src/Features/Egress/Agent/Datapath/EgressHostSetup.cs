using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>Makes the host translate pods' packets to this node's egress IPs, and route them through the interfaces that hold those IPs.</summary>
public sealed record EgressHostSetup(ImmutableSortedDictionary<EgressNumber, EgressPath> Paths, NodeName? Node) : IHostSetup
{
    public static IHostSetup Of(NodeState state) => new EgressHostSetup(state.Egress.Paths, state.Agent?.Node);

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) =>
        Paths.IsEmpty ? spec : spec with { EgressMac = EgressLayout.BaseMac.ToString(), Egress = LocalEgressIps() };

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
        // Existing connections keep their translation, and the new rules drop any connection whose source is not its current egress IP.
        foreach (var gone in (previous as EgressHostSetup)?.LocalEgressIps().Except(LocalEgressIps()) ?? [])
            host.Connections.ForgetTranslatedTo(gone.Address);
        host.Changes.AddRange(EgressRoutes.Reconcile(host.Netlink, LocalEgressIps()));
    }

    private NodeEgress[] LocalEgressIps() =>
    [
        .. from path in Paths.Values
           from egressIp in path.EgressIps
           where egressIp.Node is { } owner && owner == Node
           select new NodeEgress(path.Number.Value, egressIp.Address.ToIPAddress()),
    ];
}
