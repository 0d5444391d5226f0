using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>A feature with OpenFlow groups on the bridge. Groups are not journalled: <c>trace</c> and <c>verify</c> derive them from the state.</summary>
public interface IGroupOwner : IContribution
{
    /// <summary>The feature's groups, each listed before the groups that refer to it.</summary>
    IEnumerable<OwnedGroup> GroupsOf(NodeState state);

    /// <summary>Whether a group that is not in the state may still belong to the feature, for example because its journal was not copied.</summary>
    bool MayOwn(GroupDescription group, NodeState state);

    /// <summary>Resolves the causes of the feature's groups to events. Events that the journal has dropped are omitted.</summary>
    Task<IReadOnlyDictionary<EventReference, EventEntry>> FindCausesAsync(
        NodeHistory node, IEnumerable<EventReference> causes, CancellationToken cancellationToken);
}

/// <param name="Subject">A description of the group's purpose.</param>
public sealed record OwnedGroup(GroupDescription Group, string Subject, EventReference Cause);
