namespace Fabric.Agent.Remoting;

/// <summary>Since when this agent has had no contact with the others. Any thread may use it.</summary>
internal sealed class Contact(TimeProvider time)
{
    private readonly Lock _gate = new();
    private long? _lostAt = time.GetTimestamp();
    private bool _wasThere;

    /// <summary>Null while there is contact; else since it was lost, or since the agent's start.</summary>
    public TimeSpan? LostFor
    {
        get
        {
            lock (_gate)
                return _lostAt is { } at ? time.GetElapsedTime(at) : null;
        }
    }

    /// <summary>Whether there has been contact at all. One that starts needs some time for it.</summary>
    public bool WasThere
    {
        get
        {
            lock (_gate)
                return _wasThere;
        }
    }

    public void Note(bool isThere)
    {
        lock (_gate)
        {
            _wasThere |= isThere;
            _lostAt = isThere ? null : _lostAt ?? time.GetTimestamp();
        }
    }
}
