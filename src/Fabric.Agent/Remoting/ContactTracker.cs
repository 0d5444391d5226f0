namespace Fabric.Agent.Remoting;

/// <summary>Tracks how long this agent has had no contact with the others. Any thread may use it.</summary>
internal sealed class ContactTracker(TimeProvider time)
{
    private readonly Lock _gate = new();
    private long? _lostAt = time.GetTimestamp();
    private bool _hadContact;

    /// <summary>The time since contact was lost, or since the agent's start; null while there is contact.</summary>
    public TimeSpan? LostFor
    {
        get
        {
            lock (_gate)
                return _lostAt is { } at ? time.GetElapsedTime(at) : null;
        }
    }

    /// <summary>Whether there has ever been contact. A starting agent needs some time to establish it.</summary>
    public bool HadContact
    {
        get
        {
            lock (_gate)
                return _hadContact;
        }
    }

    public void Update(bool hasContact)
    {
        lock (_gate)
        {
            _hadContact |= hasContact;
            _lostAt = hasContact ? null : _lostAt ?? time.GetTimestamp();
        }
    }
}
