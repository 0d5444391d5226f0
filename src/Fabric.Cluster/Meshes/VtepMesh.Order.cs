using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Orders the tunnel mesh's join and leave events so that no address ever belongs to two nodes.</summary>
public sealed partial class VtepMesh
{
    /// <summary>A member acquires an address only after its previous owner has released it. To break a cycle, one member leaves the mesh and rejoins.</summary>
    /// <param name="present">The members that are in the mesh and stay.</param>
    /// <param name="changes">The members' new VTEPs and CIDRs, which are unique once all are applied.</param>
    private static IEnumerable<IEvent> OrderChanges(IEnumerable<MeshEvent.VtepJoined> present, ImmutableArray<MeshEvent.VtepJoined> changes)
    {
        var current = present.ToDictionary(j => j.Node);
        var owners = new Dictionary<object, NodeName>();
        foreach (var joined in current.Values)
            Acquire(joined);
        IReadOnlyList<MeshEvent.VtepJoined> waiting = changes;
        while (waiting.Count > 0)
        {
            var blocked = new List<MeshEvent.VtepJoined>();
            foreach (var change in waiting)
            {
                if (FindBlocker(change) is not null)
                {
                    blocked.Add(change);
                    continue;
                }
                Release(change.Node);
                Acquire(change);
                current[change.Node] = change;
                yield return change;
            }
            var isCycle = blocked.Count == waiting.Count;
            waiting = blocked;
            if (!isCycle)
                continue;
            var leaving = current[FindBlocker(waiting[0])!.Value];
            Release(leaving.Node);
            current.Remove(leaving.Node);
            yield return new MeshEvent.VtepLeft(leaving.Node, leaving.NodeUid, "its VTEP address or pod CIDR goes to another node; it joins again");
        }

        NodeName? FindBlocker(MeshEvent.VtepJoined change)
        {
            foreach (var resource in ResourcesOf(change))
            {
                if (owners.TryGetValue(resource, out var owner) && owner != change.Node)
                    return owner;
            }
            return null;
        }

        void Acquire(MeshEvent.VtepJoined joined)
        {
            foreach (var resource in ResourcesOf(joined))
                owners[resource] = joined.Node;
        }

        void Release(NodeName node)
        {
            if (!current.TryGetValue(node, out var joined))
                return;
            foreach (var resource in ResourcesOf(joined))
                owners.Remove(resource);
        }
    }

    private static IEnumerable<object> ResourcesOf(MeshEvent.VtepJoined joined) =>
        joined.Vteps.Cast<object>().Concat(joined.PodCidrs.Cast<object>());
}
