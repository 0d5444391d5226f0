using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Tracks when the cluster store last answered this node, and why it is unavailable.</summary>
/// <remarks>
/// Each component that uses the store reports separately, because the store may allow reads but not writes. Each reason is logged once until all components
/// have recovered. Lives on the event loop.
/// </remarks>
public sealed class StoreConnectivity(TimeProvider time, ILogger<StoreConnectivity> log)
{
    private readonly SortedDictionary<string, string> _faults = new(StringComparer.Ordinal);
    private readonly HashSet<string> _loggedReasons = new(StringComparer.Ordinal);

    /// <summary>Raised when the store is lost or reached again, and when a component receives new data from it.</summary>
    public ChangeSignal Changes { get; } = new();

    /// <summary>Why the store can't be used; null while it serves every component.</summary>
    public string? Fault => _faults.Count > 0 ? _faults.First().Value : LastContactAt is null ? "not reached yet" : null;

    public DateTimeOffset? LastContactAt { get; private set; }

    /// <summary>Whether the store is currently unavailable to a component.</summary>
    public bool IsInterrupted(string component) => _faults.ContainsKey(component);

    /// <param name="component">The component that the store has answered.</param>
    public void RecordSuccess(string component)
    {
        var isFirstContact = LastContactAt is null;
        LastContactAt = time.GetUtcNow();
        ClearFault(component);
        if (isFirstContact)
            Changes.Raise();
    }

    public void RecordFailure(string component, string reason)
    {
        var before = Fault;
        _faults[component] = reason;
        if (_loggedReasons.Add(reason))
            log.LogWarning("the cluster store can't be used, so the last known state stays in effect: {Reason}", reason);
        if (Fault != before)
            Changes.Raise();
    }

    /// <param name="fault">Why the store is unavailable to the component; null if it is available.</param>
    public void Report(string component, string? fault)
    {
        if (fault is null)
            ClearFault(component);
        else
            RecordFailure(component, fault);
    }

    /// <summary>Called when a component does not need the store any more.</summary>
    public void ClearFault(string component)
    {
        if (!_faults.Remove(component) || _faults.Count > 0)
            return;
        _loggedReasons.Clear();
        log.LogInformation("the cluster store is available again");
        Changes.Raise();
    }
}
