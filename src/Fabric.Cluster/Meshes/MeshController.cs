using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Keeps a network's mesh (its list of tunnel peers) in sync with the cluster members that have CIDRs in the network.</summary>
internal sealed class MeshController(LeaderTerm term, VtepMesh.Command.Open open, PersistenceId id)
{
    private readonly ClusterEntity<VtepMesh.State> _mesh = term.Entities.Mesh(id);

    /// <summary>Syncs the mesh of the default network, which contains all nodes with their pod CIDRs.</summary>
    public Task<TimeSpan?> SyncDefaultAsync(CancellationToken cancellationToken) =>
        SyncAsync(term.Entities.PodCidr.State.CidrsOf, term.Entities.PodCidr.SequenceNr, _ => true, cancellationToken, isDefault: true);

    /// <summary>Creates the mesh if needed, and updates its members. Returns the retry delay, or null on success.</summary>
    /// <param name="cidrsOf">Returns a node uid's CIDRs in this network; empty if the node is not in it.</param>
    /// <param name="sequenceNr">The sequence number of the allocation state that the CIDRs were read from.</param>
    /// <param name="keepsCidrs">Whether a member keeps its CIDRs in the mesh if a rebuilt store has lost their assignment. Its pods may still use them.</param>
    /// <param name="isDefault">Whether it is the default network, in which the nodes have addresses and host ports.</param>
    public async Task<TimeSpan?> SyncAsync(Func<string, ImmutableArray<Cidr>> cidrsOf, long sequenceNr, Func<Member, bool> keepsCidrs,
        CancellationToken cancellationToken, bool isDefault = false)
    {
        // A virtual network shares the default network's tunnel port, so its mesh follows a change of the overlay.
        var defaultMesh = term.Entities.Mesh(VtepMesh.Id(term.Settings.Meshes[0].Network));
        var followsDefault = defaultMesh.Id != _mesh.Id && defaultMesh.State.Opened is { } shared
            && (shared.Overlay, shared.OverlayPort) == (open.Overlay, open.OverlayPort);
        var opened = await _mesh.AskAsync(open with { ReplacesSettings = followsDefault }, cancellationToken);
        if (opened is not AskResult.Replied)
        {
            var failed = term.ReportAndRequeue(opened);
            if (_mesh.State.Opened is null || opened is not AskResult.Rejected)
                return failed;
        }
        var members = term.Members.Members;
        var present = members.Values.Select(m =>
            new MeshMember(m.Node, m.Uid, m.State, m.Reason, m.Vteps, CidrsInUse(m))
            {
                Addresses = isDefault ? AddressesOf(m) : [], HostPorts = isDefault ? HostPortsOf(m) : null,
            });
        var removed = term.Members.Former.Values.Where(f => !members.ContainsKey(f.Node)).GroupBy(f => f.Node)
            .Select(f => f.MaxBy(x => x.Since)!).Select(f => new MeshMember(f.Node, f.Uid, MemberState.Removed, f.Reason, [], []));
        // After a store rollback, the membership may lack a node whose pods still run. Keep it in the mesh until it is explicitly removed.
        var unknown = _mesh.State.Joined.Values.Where(j => !members.ContainsKey(j.Node) && !term.Members.Former.ContainsKey(j.NodeUid))
            .Select(j => new MeshMember(j.Node, j.NodeUid, MemberState.Down, "", j.Vteps, j.PodCidrs) { Addresses = j.Addresses ?? [], HostPorts = j.HostPorts });
        var sync = new VtepMesh.Command.Sync([.. present.Concat(unknown).Concat(removed).DistinctBy(m => m.Node)], sequenceNr);
        while (true)
        {
            switch (await _mesh.AskAsync(sync, cancellationToken))
            {
                case AskResult.Replied { Reply: VtepMesh.Reply.Synced { Complete: true } synced }:
                    foreach (var (node, holder) in synced.Refused)
                        term.ReportFault($"node {node} is not in mesh {open.Network}: node {holder} has its VTEP address or pod CIDR");
                    return null;
                case AskResult.Replied:
                    break;
                case var other:
                    return term.ReportAndRequeue(other);
            }
        }

        ImmutableArray<Cidr> CidrsInUse(Member member)
        {
            var assigned = cidrsOf(member.Uid);
            if (!assigned.IsEmpty || !keepsCidrs(member) || !_mesh.State.Joined.TryGetValue(member.Node, out var joined) || joined.NodeUid != member.Uid)
                return assigned;
            var lostInRebuild = RebuiltSnapshot.MayHaveRebuildBetween(joined.PodCidrsSequenceNr, sequenceNr)
                && !members.Values.Any(other => cidrsOf(other.Uid).Any(joined.PodCidrs.Contains));
            return lostInRebuild ? joined.PodCidrs : [];
        }
    }

    /// <summary>A node's addresses other than its VTEPs, for network policies. They stay unchanged until the Node objects have synced.</summary>
    private ImmutableArray<IpAddress> AddressesOf(Member member)
    {
        if (term.Nodes?.Snapshot() is not { } objects)
            return _mesh.State.Joined.GetValueOrDefault(member.Node)?.Addresses ?? [];
        if (!objects.TryGetValue(member.Node, out var nodeObject))
            return [];
        return [.. nodeObject.Addresses.Union(InterfaceAddressesOf(member.Node)).Except(member.Vteps).Order()];
    }

    /// <summary>A node's host ports stay while it has no lease, or its agent has not read its pods yet.</summary>
    private ImmutableArray<PodHostPort>? HostPortsOf(Member member) => member.EventLevel < FormatLevel.Relays
        ? null
        : term.HostPorts.GetValueOrDefault(member.Node) ?? _mesh.State.Joined.GetValueOrDefault(member.Node)?.HostPorts ?? [];

    private IEnumerable<IpAddress> InterfaceAddressesOf(NodeName node) =>
        term.Interfaces.UniqueAddressesOf(node).Where(a => !term.Entities.PodCidr.State.ClusterCidrs.Any(c => c.Cidr.Contains(a)));
}
