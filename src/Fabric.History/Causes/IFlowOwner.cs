using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Tells <c>fabric why</c> which objects own a feature's flows.</summary>
public interface IFlowOwner : IContribution
{
    /// <summary>The tag in an OpenFlow cookie that marks a flow as this feature's.</summary>
    FlowKind Kind { get; }

    /// <summary>The owners that its flows can have in this state, other than the core's ports, tunnels and bridge.</summary>
    IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node);

    /// <summary>Returns an owner's display name; null if it belongs to another feature.</summary>
    string? Describe(PersistenceId owner);

    /// <summary>The streams that contain an owner's events.</summary>
    Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken);

    /// <summary>Reduces an <see cref="IBatchEvent"/> to the objects behind one of its flows. Other events are returned as they are.</summary>
    /// <param name="flow">As the journal has it.</param>
    IEvent NarrowToFlow(IEvent e, string flow) => e;

    /// <summary>Owners that appear in no event. Their cookies can't be resolved through the journal's interned texts.</summary>
    Task<IEnumerable<PersistenceId>> UnrecordedOwnersAsync(NodeHistory history, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([]);
}
