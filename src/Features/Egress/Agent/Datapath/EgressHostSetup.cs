using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>Has the host translate pods' packets to the egress IPs that this node owns, and route them through the interfaces that hold these.</summary>
public sealed record EgressHostSetup(ImmutableSortedDictionary<EgressNumber, EgressPath> Ways, NodeName? Node) : IHostSetup
{
    public static IHostSetup Of(NodeState state) => new EgressHostSetup(state.Egress.Ways, state.Agent?.Node);

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => Ways.IsEmpty ? spec : spec with { EgressMac = EgressLayout.BaseMac.ToString(), Egress = Own() };

    public void Apply(HostNetwork host, IHostSetup? before)
    {
        // Their connections keep the translation that they have, and the new rules let none pass under another address than the one that it should have.
        foreach (var gone in (before as EgressHostSetup)?.Own().Except(Own()) ?? [])
            host.Connections.ForgetTranslatedTo(gone.Address);
        host.Changes.AddRange(EgressRoutes.Reconcile(host.Netlink, Own()));
    }

    private NodeEgress[] Own() =>
    [
        .. from way in Ways.Values
           from exit in way.Exits
           where exit.Node is { } owner && owner == Node
           select new NodeEgress(way.Number.Value, exit.Address.ToNet()),
    ];
}
