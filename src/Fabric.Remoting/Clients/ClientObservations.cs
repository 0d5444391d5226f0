using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>This agent's view of the cluster's clients, including itself if it is one. Any thread may read it.</summary>
internal sealed class ClientObservations(ChangeSignal changed)
{
    private volatile ImmutableHashSet<string> _connectedNodes = [];
    private volatile bool _isConnected;

    /// <summary>The nodes whose agents are connected to any member; known only to members with the control role.</summary>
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
