using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Map;

/// <summary>All connections with the same source, target and destination port.</summary>
/// <param name="Source">A pod's name, or an address.</param>
/// <param name="Target">A pod's name, or an address.</param>
/// <param name="Denial">The verdict that denies the connection at the map's time; null if policies allow it.</param>
public sealed record MapConnection(
    string Source, string Target, ConnectionTuple Connection, NetworkName? Network, DateTimeOffset FirstSeen, DateTimeOffset LastSeen, PolicyVerdict? Denial)
{
    /// <summary>The names that the source had resolved to the target.</summary>
    public IReadOnlyList<string> Domains { get; init; } = [];

    /// <summary>Whether a node has recorded a denial, whatever the policies say at the map's time.</summary>
    public bool HasRecordedDenial { get; init; }

    public bool IsDenied => Denial is not null;

    /// <summary>The protocol and port, for display.</summary>
    public string ProtocolAndPort => Connection.Service;
}
