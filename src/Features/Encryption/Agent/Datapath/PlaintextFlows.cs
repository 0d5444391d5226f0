using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Encryption.Agent;

/// <summary>With strict encryption, drops other nodes' packets that lack <see cref="DecryptedMark"/>, even if the nftables rules are lost.</summary>
/// <param name="wantsStrictMode">Whether the options enable strict mode. The flows then stay even while the agent can't restore the host's rules.</param>
internal sealed class PlaintextFlows(bool wantsStrictMode) : IFlowSource
{
    private NetworkParameters? _network;
    private bool _isStrict, _isPlanned;
    private ImmutableSortedSet<Cidr> _prefixes = [];

    public static CauseRule Causes { get; } = new(EncryptionEvent.StreamKind, [EncryptionEvent.StreamKind],
        (e, _) => e is EncryptionChanged { Peers.IsEmpty: true, RemovedPeers.IsEmpty: true } change ? [change.Source] : []);

    public void Start(NodeState state, NetworkParameters network, bool hasMeters) => (_network, _isPlanned) = (network, false);

    public Plan Update(Plan plan, NodeState state)
    {
        _isStrict = state.Encryption.Mode == EncryptionMode.Strict || _isStrict && wantsStrictMode;
        if (_isStrict == _isPlanned && ReferenceEquals(_prefixes, state.LocalPrefixes) || state.Agent is not { } agent)
            return plan;
        (_isPlanned, _prefixes) = (_isStrict, state.LocalPrefixes);
        var owner = EncryptionEvent.Stream(agent.Node);
        return _isStrict ? plan.SetItem(owner, [.. BuildFlows(_network!, FlowPlan.OwnerIdOf(owner)).Select(PlannedFlow.Of)]) : plan.Remove(owner);
    }

    private IEnumerable<Flow> BuildFlows(NetworkParameters network, ulong ownerId)
    {
        var (gateway, unmarked) = (network.Gateway!, Match.Any.PktMark(0, DecryptedMark.Bit));
        // Plaintext from remote pods can also enter through the gateway port, routed there from the underlay by the host.
        // A decrypted packet that went from the bridge to the host and comes back there still has its mark, and passes.
        var routed =
            from cluster in network.ClusterCidrs
            from remotePods in CidrSets.Subtract(cluster, gateway.PodCidrs.Concat(_prefixes).Where(cluster.Contains))
            select unmarked.From(gateway.Port).From(remotePods);
        return routed.Prepend(unmarked.From(network.TunnelPort))
            .Select(match => Flow(new Cookie(EncryptionFeature.FlowKind, ownerId), PipelineTable.Classifier, EncryptionPriority.Classifier.Plaintext, match));
    }
}
