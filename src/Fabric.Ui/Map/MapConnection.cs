using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>All connections with the same source, target and destination port.</summary>
/// <param name="Source">A pod's name, or an address.</param>
/// <param name="Target">A pod's name, or an address.</param>
/// <param name="Denial">The verdict that denies the connection at the map's time; null if policies allow it.</param>
public sealed record MapConnection(
    string Source, string Target, ConnectionTuple Connection, NetworkName? Network, DateTimeOffset First, DateTimeOffset Last, PolicyVerdict? Denial)
{
    public bool IsDenied => Denial is not null;

    /// <summary>The protocol and port, for display.</summary>
    public string Service => Connection.Service;
}
