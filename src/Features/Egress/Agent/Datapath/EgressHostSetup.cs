using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>Makes the host translate pods' packets to this node's egress IPs, and route them through the interfaces that hold those IPs.</summary>
public sealed record EgressHostSetup(ImmutableSortedDictionary<EgressNumber, EgressPath> Ways, NodeName? Node) : IHostSetup
{
    public static IHostSetup Of(NodeState state) => new EgressHostSetup(state.Egress.Ways, state.Agent?.Node);

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => Ways.IsEmpty ? spec : spec with { EgressMac = EgressLayout.BaseMac.ToString(), Egress = Own() };

    public void Apply(HostNetwork host, IHostSetup? before)
    {
        // Existing connections keep their translation, and the new rules drop any connection whose source is not its current egress IP.
        foreach (var gone in (before as EgressHostSetup)?.Own().Except(Own()) ?? [])
            host.Connections.ForgetTranslatedTo(gone.Address);
        host.Changes.AddRange(EgressRoutes.Reconcile(host.Netlink, Own()));
    }

    private NodeEgress[] Own() =>
    [
        .. from path in Ways.Values
           from exit in path.Exits
           where exit.Node is { } owner && owner == Node
           select new NodeEgress(path.Number.Value, exit.Address.ToNet()),
    ];
}
