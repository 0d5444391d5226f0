using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>All connections from one end to another, to the same port.</summary>
/// <param name="Source">A pod's name, or an address.</param>
/// <param name="Target">As <paramref name="Source"/>.</param>
/// <param name="Refusal">The verdict that denies the connection at the map's time; null if policies allow it.</param>
public sealed record MapConnection(
    string Source, string Target, ConnectionTuple Connection, NetworkName? Network, DateTimeOffset First, DateTimeOffset Last, PolicyVerdict? Refusal)
{
    public bool IsRefused => Refusal is not null;

    /// <summary>tcp port 5432</summary>
    public string Service => Connection.Service;
}
