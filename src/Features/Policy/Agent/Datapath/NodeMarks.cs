using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Plans the flows that mark connections with nodes, which the <see cref="OutsideSets"/> must not match. Rules share these flows.</summary>
/// <param name="podNetwork">Addresses in it need no flow, because those sets don't have them.</param>
internal sealed class NodeMarks(ImmutableArray<Cidr> podNetwork)
{
    private readonly Dictionary<PolicyDirection, ImmutableSortedSet<PolicyPeer>> _marked = [];
    private ImmutableSortedDictionary<uint, PolicyRule>? _rules;
    private HashSet<PolicyDirection> _directions = [];

    public static Subfield BitOf(PolicyDirection direction) => direction == PolicyDirection.Egress ? PolicyLayout.TargetIsNode : PolicyLayout.SourceIsNode;

    public void Update(PolicyState policies, SharedFlows flows)
    {
        if (!ReferenceEquals(_rules, policies.Rules))
            (_rules, _directions) = (policies.Rules, [.. policies.Rules.Values.Where(rule => rule.HasOutsidePeers).Select(rule => rule.Direction)]);
        foreach (var direction in (PolicyDirection[])[PolicyDirection.Ingress, PolicyDirection.Egress])
        {
            var marked = _marked.GetValueOrDefault(direction, []);
            var nodes = _marked[direction] = _directions.Contains(direction) ? policies.Sets.GetValueOrDefault(OutsideSets.Nodes, []) : [];
            if (ReferenceEquals(marked, nodes))
                continue;
            var change = PeerSetChanged.Between(OutsideSets.Nodes, marked, nodes);
            flows.Add(PartsOf(change.Added, direction));
            flows.Remove(PartsOf(change.Removed, direction));
        }
    }

    private IEnumerable<PolicyFlowPart> PartsOf(ImmutableArray<PolicyPeer> nodes, PolicyDirection direction)
    {
        var (table, bit) = ((byte)RulePosition.TableOf(direction, PolicyTier.NetworkPolicy), BitOf(direction));
        return from node in nodes
               where !podNetwork.Any(pods => pods.Contains(node.Block))
               let key = new FlowKey(table, PolicyPriority.Rules.MarkNode, PolicyMatches.Peer(direction, node.Block).Reg(bit, 0))
               select new PolicyFlowPart(PolicyOwner.Of(node.Block), key, 0, [FlowAction.Load(bit, 1), FlowAction.Resubmit(table)]);
    }
}
