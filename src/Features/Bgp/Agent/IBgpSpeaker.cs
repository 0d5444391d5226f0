using System.Collections.Immutable;

namespace Fabric.Bgp.Agent;

/// <summary>What tells routers this node's routes. It outlives the agent.</summary>
/// <remarks>Called off the event loop, one call at a time. Failures are <see cref="BgpSpeakerException"/>.</remarks>
internal interface IBgpSpeaker : IDisposable
{
    /// <summary>What may keep it from working, such as its version. Any thread.</summary>
    string? Warning => null;

    /// <summary>Changes only what differs, so sessions and routes that stay are not disturbed.</summary>
    /// <param name="former">Exports that routes may still have. They stay valid, so that a route is not withdrawn while its export changes.</param>
    /// <param name="isAudit">Whether to read the speaker's state, and not to trust the last call.</param>
    /// <returns>What the speaker has refused; the rest is done.</returns>
    Task<ImmutableArray<string>> ApplyAsync(BgpPlan plan, ImmutableArray<BgpExport> former, bool isAudit, CancellationToken cancellationToken);

    /// <summary>The neighbors' sessions, with the present time.</summary>
    Task<ImmutableArray<BgpSession>> ReadSessionsAsync(ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken);
}

/// <summary>The speaker can't be reached; the message says what to do.</summary>
internal sealed class BgpSpeakerException(string message, Exception? inner = null) : Exception(message, inner);
