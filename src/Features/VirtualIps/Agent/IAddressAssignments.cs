using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>What the cluster says of its addresses, and what this node tells it. Lives on the event loop.</summary>
internal interface IAddressAssignments
{
    /// <summary>Raised when <see cref="State"/> may have changed.</summary>
    ChangeSignal Changes { get; }

    /// <summary>As last heard; null until it has been read.</summary>
    AddressAssignments.State? State { get; }

    /// <summary>Whether the store has stopped to tell news.</summary>
    bool IsInterrupted { get; }

    /// <summary>Whether this agent has lost the others, or is with few of many. Without a cluster of agents nobody can tell.</summary>
    bool IsAlone { get; }

    /// <param name="command">Null: only reads.</param>
    /// <returns>The newest state that the store has; null if it does not answer.</returns>
    Task<AddressAssignments.State?> AskAsync(AddressAssignments.Command? command, CancellationToken cancellationToken);

    /// <summary>Asks the agents of other nodes, all at once. The newest that they know counts here too.</summary>
    /// <returns>Whether any of them answered before this was cancelled.</returns>
    Task<bool> AskAgentsAsync(ImmutableArray<NodeName> nodes, CancellationToken cancellationToken);
}
