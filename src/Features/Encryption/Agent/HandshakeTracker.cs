namespace Fabric.Encryption.Agent;

/// <summary>Tracks the age of each WireGuard session's latest handshake. A session is one key of this node with one key of a peer.</summary>
/// <remarks>
/// Ages count from when a handshake was first seen, because the kernel's timestamps use the wall clock, which may jump. Lives on the event loop.
/// </remarks>
internal sealed class HandshakeTracker(TimeProvider time)
{
    /// <summary>WireGuard repeats a handshake every 5 s.</summary>
    private static readonly TimeSpan FirstHandshakeTimeout = TimeSpan.FromSeconds(20);

    private Dictionary<SessionKeys, ObservedHandshake>? _observations;

    /// <summary>Handshakes from before this agent's start count as recent if they are after this time; if null, none do.</summary>
    /// <remarks>Waiting for the next handshake could take minutes, and the peer would start dropping plaintext while this node still sends it.</remarks>
    public DateTimeOffset? TrustedAfter { get; set; }

    public void Observe(WireGuardStatus status)
    {
        var (before, now) = (_observations, time.GetTimestamp());
        _observations = status.Sessions.ToDictionary(session => session.Key, session =>
            before?.GetValueOrDefault(session.Key) is { } observed && observed.Handshake == session.Value.LastHandshake ? observed
            : new ObservedHandshake(
                session.Value.LastHandshake, now, IsRecent: session.Value.LastHandshake is { } at && (before is not null || at > TrustedAfter)));
    }

    /// <summary>Called when peers may drop their sessions with this node, so that the handshakes so far prove nothing.</summary>
    public void InvalidateHandshakes() =>
        _observations = _observations?.ToDictionary(session => session.Key, session => session.Value with { IsRecent = false });

    public bool HasHandshake(SessionKeys keys) => Find(keys)?.Handshake is not null;

    /// <summary>Whether a handshake has succeeded since encryption was switched on, and since the last <see cref="InvalidateHandshakes"/>.</summary>
    public bool HasRecentHandshake(SessionKeys keys) => Find(keys) is { IsRecent: true };

    /// <summary>Whether the handshakes of a session with keepalives have stopped, or never began.</summary>
    public bool HasTimedOut(SessionKeys keys) =>
        Find(keys) is { } observed
        && time.GetElapsedTime(observed.Since) > (observed.Handshake is null ? FirstHandshakeTimeout : WireGuardLayout.MaxHandshakeInterval);

    public bool IsInUse(SessionKeys keys) => HasHandshake(keys) && !HasTimedOut(keys);

    public bool HadHandshakeWithin(PublicKey ownKey, TimeSpan period) => _observations is not null
        && _observations.Any(session =>
            session.Key.OwnKey == ownKey && session.Value.Handshake is not null && time.GetElapsedTime(session.Value.Since) <= period);

    private ObservedHandshake? Find(SessionKeys keys) => _observations?.GetValueOrDefault(keys);

    private sealed record ObservedHandshake(DateTimeOffset? Handshake, long Since, bool IsRecent);
}
