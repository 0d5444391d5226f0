using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.History;

/// <summary>A feature with groups on the bridge. Groups are not journalled: <c>trace</c> and <c>verify</c> derive them from the state.</summary>
public interface IGroupOwner : IContribution
{
    /// <summary>Each comes before those that lead to it.</summary>
    IEnumerable<OwnedGroup> GroupsOf(NodeState state);

    /// <summary>Whether a group may be the feature's although the state lacks it, as when its journal was not copied.</summary>
    bool MayOwn(GroupDescription group, NodeState state);

    /// <summary>The events behind those of its groups' causes that the journal still has.</summary>
    Task<IReadOnlyDictionary<Because, EventEntry>> FindCausesAsync(NodeHistory node, IEnumerable<Because> causes, CancellationToken cancellationToken);
}

/// <param name="Subject">What it is for, in words.</param>
public sealed record OwnedGroup(GroupDescription Group, string Subject, Because Because);
