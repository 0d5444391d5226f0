using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>This agent's view of the cluster's clients, including itself if it is one. Any thread may read it.</summary>
internal sealed class ClientObservations(ChangeSignal changed)
{
    private volatile ImmutableHashSet<string> _present = [];
    private volatile bool _isAttended;

    /// <summary>The nodes whose agents are connected to any member; known to control members only.</summary>
    public ImmutableHashSet<string> Present
    {
        get => _present;
        set
        {
            if (_present.SetEquals(value))
                return;
            _present = value;
            changed.Raise();
        }
    }

    /// <summary>Whether this agent is a client and is connected to a member.</summary>
    public bool IsAttended
    {
        get => _isAttended;
        set
        {
            if (_isAttended == value)
                return;
            _isAttended = value;
            changed.Raise();
        }
    }
}
