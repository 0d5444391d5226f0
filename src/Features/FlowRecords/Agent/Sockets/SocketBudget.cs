namespace Fabric.FlowRecords.Agent;

/// <summary>Limits the processor time for lists of sockets to a share of the elapsed time. Not thread-safe.</summary>
/// <param name="burst">The time that may be saved up.</param>
internal sealed class SocketBudget(double share, TimeSpan burst)
{
    private TimeSpan _available;
    private DateTimeOffset? _refilledAt;

    public bool IsAvailable => _available > TimeSpan.Zero;

    public void Refill(DateTimeOffset now)
    {
        var earned = _refilledAt is not { } before ? burst : now > before ? (now - before) * share : default;
        (_available, _refilledAt) = (_available + earned < burst ? _available + earned : burst, now);
    }

    /// <summary>A long list leaves a debt, which delays the next one.</summary>
    public void Spend(TimeSpan time) => _available -= time;
}
