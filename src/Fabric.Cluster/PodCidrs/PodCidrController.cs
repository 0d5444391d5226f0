using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.Cluster;

/// <summary>Gives each member its pod CIDRs, or records those that Kubernetes gave, and frees those of removed nodes.</summary>
internal sealed class PodCidrController(LeaderTerm term)
{
    private readonly ClusterEntity<PodCidr.State> _podCidr = term.Entities.PodCidr;
    private readonly QuarantineTimer<Cidr, PodCidr.QuarantineEntry> _quarantine = new(term.Time);
    private ImmutableSortedDictionary<Cidr, NodeName>? _reported;

    /// <returns>Null if all members have their CIDRs; else when to try again.</returns>
    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken) =>
        await FreeAsync(cancellationToken) ?? await AssignAsync(cancellationToken);

    /// <summary>Releases the CIDRs of removed nodes. Always runs, because the agent that removed them may have died before the release.</summary>
    private async Task<TimeSpan?> FreeAsync(CancellationToken cancellationToken)
    {
        foreach (var removed in term.Members.Former.Values.Where(f => f.FreesCidrs && !_podCidr.State.CidrsOf(f.Uid).IsEmpty)
            .GroupBy(f => f.Reason).ToList())
        {
            var free = new PodCidr.Command.Free([.. removed.Select(f => f.Ref)], removed.Key);
            AskResult result;
            do
                result = await _podCidr.AskAsync(free, cancellationToken);
            while (result is AskResult.Replied { Reply: PodCidr.Reply.Freed { Complete: false } });
            if (term.RetryIfFailed(result) is { } retry)
                return retry;
        }
        return null;
    }

    private async Task<TimeSpan?> AssignAsync(CancellationToken cancellationToken)
    {
        var configure = new PodCidr.Command.Configure(term.Settings.PodCidrSource, term.Settings.ClusterCidrs);
        // If this node's settings are rejected because they differ, continue with the cluster's stored settings.
        var configured = await _podCidr.AskAsync(configure, cancellationToken);
        if (configured is not AskResult.Replied)
        {
            var retry = term.ReportAndRequeue(configured);
            if (configured is not AskResult.Rejected || _podCidr.State.Source is null)
                return retry;
        }
        if (_podCidr.State.Source != PodCidr.SourceFabric)
            return await RecordAsync(cancellationToken);
        if (await ReadReportedAsync(cancellationToken) is not { } reported)
        {
            term.ReportFault("new nodes get no pod CIDR until the NodeNetworks can be read, because unreachable nodes may use blocks that look free");
            return RetryAfter;
        }
        while (true)
        {
            var assign = new PodCidr.Command.Assign(
                [.. term.Members.Up.Select(m => m.Ref)], _quarantine.Update(_podCidr.State.Quarantined, term.Settings.Quarantine).Expired)
            {
                Reported = reported,
            };
            switch (await _podCidr.AskAsync(assign, cancellationToken))
            {
                case AskResult.Replied { Reply: PodCidr.Reply.Assigned { Complete: true } assigned }:
                    if (assigned.ExhaustionReason is null)
                        return null;
                    term.ReportFault($"no pod CIDR for {string.Join(", ", assigned.Waiting)}: {assigned.ExhaustionReason}");
                    return SlowRetryAfter;
                case AskResult.Replied:
                    break;
                case AskResult.Rejected rejected:
                    term.ReportFault(rejected.Reason.Message);
                    return SlowRetryAfter;
                case var other:
                    return term.ReportAndRequeue(other);
            }
        }
    }

    /// <summary>
    /// Reads the pod CIDRs in the NodeNetworks once per term, before the first assignment. If the store loses assignments later, the leader restores
    /// them from its copy of the stream.
    /// </summary>
    private async Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedAsync(CancellationToken cancellationToken)
    {
        if (term.Nodes is null || term.Members.Up.All(m => _podCidr.State.Assigned.ContainsKey(m.Uid)))
            return ImmutableSortedDictionary<Cidr, NodeName>.Empty;
        _reported ??= await term.Nodes.ReadReportedPodCidrsAsync(cancellationToken);
        return term.Nodes.Snapshot() is { } nodes ? _reported?.RemoveRange(_reported.Where(r => !nodes.ContainsKey(r.Value)).Select(r => r.Key)) : _reported;
    }

    private async Task<TimeSpan?> RecordAsync(CancellationToken cancellationToken)
    {
        if (term.Nodes is null)
        {
            term.ReportFault("pod CIDRs come from kubernetes in this cluster, and this node's agent does not use Kubernetes: see --kubernetes");
            return SlowRetryAfter;
        }
        // The nodes keep their CIDRs. This runs again when the Node informer has synced.
        if (term.Nodes.Snapshot() is not { } objects)
            return null;
        var (blocks, waiting) = BlocksOf(objects);
        while (true)
        {
            switch (await _podCidr.AskAsync(new PodCidr.Command.Record(blocks), cancellationToken))
            {
                case AskResult.Replied { Reply: PodCidr.Reply.Recorded { Complete: true } recorded }:
                    foreach (var (node, reason) in recorded.Refused)
                        term.ReportFault($"no pod CIDR for {node}: {reason}");
                    if (waiting.Count > 0)
                        term.ReportFault($"no pod CIDR for {string.Join(", ", waiting)}: spec.podCIDRs of the Node object is empty");
                    // No retry: only a Node update or a member's removal changes the result, and both trigger reconciliation.
                    return null;
                case AskResult.Replied:
                    break;
                case var other:
                    return term.ReportAndRequeue(other);
            }
        }
    }

    /// <returns>The blocks in the members' Node objects, and the members whose object has none yet.</returns>
    private (ImmutableArray<NodeBlocks> Blocks, List<NodeName> Waiting) BlocksOf(ImmutableSortedDictionary<NodeName, NodeObservation> objects)
    {
        var blocks = ImmutableArray.CreateBuilder<NodeBlocks>();
        var waiting = new List<NodeName>();
        foreach (var member in term.Members.Members.Values.Where(m => m.ObjectUid is not null))
        {
            // If the object has another uid, it is newer than the member's lease and belongs to the node's next start.
            if (!objects.TryGetValue(member.Node, out var nodeObject) || nodeObject.ObjectUid != member.ObjectUid)
                continue;
            if (nodeObject.PodCidrs.IsEmpty)
                waiting.Add(member.Node);
            else
                blocks.Add(new NodeBlocks(member.Ref, nodeObject.PodCidrs));
        }
        return (blocks.ToImmutable(), waiting);
    }
}
