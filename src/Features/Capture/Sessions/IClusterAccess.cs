using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>How the command reaches the agents' admin sockets. No agent forwards a capture to another, so each node checks the user's right itself.</summary>
internal interface IClusterAccess : IAsyncDisposable
{
    /// <summary>The user's name for the journal.</summary>
    Task<string> ReadUserAsync(CancellationToken cancellationToken);

    /// <summary>The first plan, and then newer ones until it is cancelled.</summary>
    /// <exception cref="CommandLine.CommandException">There is no first plan.</exception>
    IAsyncEnumerable<PlannedCapture> FollowPlansAsync(CaptureQuery query, CancellationToken cancellationToken);

    /// <returns>The path of a socket on this machine.</returns>
    /// <exception cref="CommandLine.CommandException">The node can't be reached.</exception>
    Task<string> ConnectAsync(NodeName node, CancellationToken cancellationToken);
}
