using System.Collections.Immutable;

namespace Fabric.Bgp.Agent;

/// <summary>The BGP speaker that advertises this node's routes. It keeps running when the agent stops.</summary>
/// <remarks>Called off the event loop, one call at a time. Failures are <see cref="BgpSpeakerException"/>.</remarks>
internal interface IBgpSpeaker : IDisposable
{
    /// <summary>A problem that may impair the speaker, such as an unsupported version. May be read on any thread.</summary>
    string? Warning => null;

    /// <summary>Changes only what differs, so sessions and routes that stay are not disturbed.</summary>
    /// <param name="previousExports">Earlier exports (peers and attributes). They stay configured, so that changing an export withdraws no route.</param>
    /// <param name="isAudit">Whether to reread the speaker's state instead of relying on the last call.</param>
    /// <returns>The changes that the speaker rejected, and a failure to save its configuration. All other changes are applied.</returns>
    Task<ImmutableArray<string>> ApplyAsync(BgpPlan plan, ImmutableArray<BgpExport> previousExports, bool isAudit, CancellationToken cancellationToken);

    /// <summary>Reads the current state of the neighbors' sessions.</summary>
    Task<ImmutableArray<BgpSession>> ReadSessionsAsync(ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken);
}

/// <summary>The speaker can't be reached; the message says what to do.</summary>
internal sealed class BgpSpeakerException(string message, Exception? inner = null) : Exception(message, inner);
