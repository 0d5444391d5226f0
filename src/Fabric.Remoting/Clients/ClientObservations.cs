using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>Tracks the agents, possibly this one, that connect to the Akka cluster as clients without joining it. Any thread may read it.</summary>
internal sealed class ClientObservations(ChangeSignal changed)
{
    private volatile ImmutableHashSet<string> _connectedNodes = [];
    private volatile bool _isConnected;

    /// <summary>The nodes whose agents are connected to any member; known only to control members (those that may run the singletons).</summary>
    public ImmutableHashSet<string> ConnectedNodes
    {
        get => _connectedNodes;
        set
        {
            if (_connectedNodes.SetEquals(value))
                return;
            _connectedNodes = value;
            changed.Raise();
        }
    }

    /// <summary>Whether this agent is a client and is connected to a member.</summary>
    public bool IsConnected
    {
        get => _isConnected;
        set
        {
            if (_isConnected == value)
                return;
            _isConnected = value;
            changed.Raise();
        }
    }
}
