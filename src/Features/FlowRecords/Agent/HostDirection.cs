using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Recognizes the node's own TCP connections that conntrack has recorded backwards. One thread at a time.</summary>
/// <remarks>
/// Conntrack takes the sender of the first packet that it sees for the client. It starts only with the first rule that needs it, so on a new node that
/// can be the server of a connection that is already open.
/// </remarks>
/// <param name="readPorts">Reads the node's listening ports and its range of source ports.</param>
internal sealed class HostDirection(Func<(IReadOnlySet<ushort> Listening, SourcePorts Sources)> readPorts, TimeProvider time)
{
    private static readonly TimeSpan s_maxAge = TimeSpan.FromSeconds(30);

    private (IReadOnlySet<ushort> Listening, SourcePorts Sources) _ports;
    private long? _readAt;

    public static (IReadOnlySet<ushort>, SourcePorts) ReadPorts() => (ListeningPorts.Read(NetworkNamespace.Own), SourcePorts.Read());

    public static ConntrackReport Reverse(in ConntrackReport report) => report with
    {
        Entry = report.Entry with { Original = report.Entry.Reply, Reply = report.Entry.Original }, Sent = report.Replied, Replied = report.Sent,
    };

    /// <param name="key">Of an entry whose handshake conntrack may have missed.</param>
    public bool IsBackwards(in ConnectionKey key, ushort sourcePort, HostTraffic host)
    {
        if (key is not { Zone: 0, Protocol: PortRange.Tcp, OriginalTarget: null } || !host.Includes(key))
            return false;
        if (_readAt is not { } at || time.GetElapsedTime(at) > s_maxAge)
            (_ports, _readAt) = (readPorts(), time.GetTimestamp());
        var looksReversed = _ports.Sources.Contains(key.Port) && !_ports.Sources.Contains(sourcePort);
        return looksReversed && (host.IsOwn(key.Target) ? !_ports.Listening.Contains(key.Port) : _ports.Listening.Contains(sourcePort));
    }
}
