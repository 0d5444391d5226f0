using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Reads which node announces each virtual IP, and sends commands that update those assignments. Lives on the event loop.</summary>
internal interface IAddressAssignments
{
    /// <summary>Raised when <see cref="State"/> may have changed.</summary>
    ChangeSignal Changes { get; }

    /// <summary>The last received state; null until it has been read.</summary>
    AddressAssignments.State? State { get; }

    /// <summary>Whether the store watch is interrupted.</summary>
    bool IsWatchInterrupted { get; }

    /// <summary>Whether this agent is cut off from the other agents, or is in a small minority. It can't be detected without an Akka cluster.</summary>
    bool IsCutOff { get; }

    /// <param name="command">Null to read the state without changing it.</param>
    /// <returns>The newest state that the store has; null if it does not answer.</returns>
    Task<AddressAssignments.State?> AskAsync(AddressAssignments.Command? command, CancellationToken cancellationToken);

    /// <summary>Queries the agents of other nodes in parallel, and adopts their newest state.</summary>
    /// <returns>Whether any of them answered before this was cancelled.</returns>
    Task<bool> QueryAgentsAsync(ImmutableArray<NodeName> nodes, CancellationToken cancellationToken);
}
