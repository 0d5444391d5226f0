using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Tracks when the cluster store last answered this node, and why it is unavailable.</summary>
/// <remarks>
/// Each component that uses the store reports separately, because the store may allow reads but not writes. Each reason is logged once until all components
/// have recovered. Lives on the event loop.
/// </remarks>
public sealed class StoreContact(TimeProvider time, ILogger<StoreContact> log)
{
    private readonly SortedDictionary<string, string> _faults = new(StringComparer.Ordinal);
    private readonly HashSet<string> _loggedReasons = new(StringComparer.Ordinal);

    /// <summary>Raised when the store is lost or reached again, and when a component receives new data from it.</summary>
    public ChangeSignal Changes { get; } = new();

    /// <summary>Why the store can't be used; null while it serves every component.</summary>
    public string? Fault => _faults.Count > 0 ? _faults.First().Value : LastAt is null ? "not reached yet" : null;

    public DateTimeOffset? LastAt { get; private set; }

    /// <summary>Whether the store is currently unavailable to a component.</summary>
    public bool IsInterrupted(string user) => _faults.ContainsKey(user);

    /// <param name="user">The component that the store has answered.</param>
    public void Reached(string user)
    {
        var isFirstContact = LastAt is null;
        LastAt = time.GetUtcNow();
        Forget(user);
        if (isFirstContact)
            Changes.Raise();
    }

    public void Interrupted(string user, string reason)
    {
        var before = Fault;
        _faults[user] = reason;
        if (_loggedReasons.Add(reason))
            log.LogWarning("the cluster store can't be used, so the last known state stays in effect: {Reason}", reason);
        if (Fault != before)
            Changes.Raise();
    }

    /// <param name="fault">Why the store is unavailable to the component; null if it is available.</param>
    public void Report(string user, string? fault)
    {
        if (fault is null)
            Forget(user);
        else
            Interrupted(user, fault);
    }

    /// <summary>Called when a component does not need the store any more.</summary>
    public void Forget(string user)
    {
        if (!_faults.Remove(user) || _faults.Count > 0)
            return;
        _loggedReasons.Clear();
        log.LogInformation("the cluster store is available again");
        Changes.Raise();
    }
}
