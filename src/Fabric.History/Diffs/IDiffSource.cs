using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's part in <c>diff</c>.</summary>
public interface IDiffSource : IContribution
{
    IEnumerable<StateItem> Items(NodeState state, NodeName node);

    /// <summary>Whether an event concerns the item with this <see cref="ToldBy.Subject"/>; null if the event belongs to another feature.</summary>
    bool? IsAbout(IEvent e, string subject);
}
