using System.Text;
using Fabric.Linux.Sockets;

namespace Fabric.FlowRecords.Agent;

/// <summary>The protocol counters of a network namespace that are read, named as in nstat(8).</summary>
internal enum StackCounter
{
    // These are in the file snmp, which is the cheapest to read.
    TcpActiveOpens,
    TcpPassiveOpens,
    TcpInSegs,
    TcpOutSegs,
    TcpRetransSegs,
    TcpEstabResets,
    TcpAttemptFails,
    TcpOutRsts,
    TcpInCsumErrors,
    IpOutNoRoutes,
    IpOutDiscards,
    IpReasmFails,
    UdpNoPorts,
    UdpRcvbufErrors,
    UdpInCsumErrors,

    TcpExtListenOverflows,
    TcpExtTCPAbortOnClose,
    TcpExtTCPAbortOnData,
    TcpExtTCPAbortOnMemory,
    TcpExtTCPMemoryPressures,
    TcpExtIPReversePathFilter,
    Ip6OutNoRoutes,
    Ip6OutDiscards,
    Ip6ReasmFails,
    Udp6NoPorts,
    Udp6RcvbufErrors,
    Udp6InCsumErrors,
}

/// <summary>The values of all <see cref="StackCounter"/>s at two times. Not thread-safe.</summary>
internal sealed class StackCounters
{
    private static readonly byte[][] s_names = [.. Enum.GetNames<StackCounter>().Select(Encoding.UTF8.GetBytes)];

    private static readonly (NetworkErrorKind Kind, StackCounter[] Counters)[] s_errors =
    [
        (NetworkErrorKind.NoRouteV4, [StackCounter.IpOutNoRoutes]),
        (NetworkErrorKind.NoRouteV6, [StackCounter.Ip6OutNoRoutes]),
        (NetworkErrorKind.SendsDiscarded, [StackCounter.IpOutDiscards, StackCounter.Ip6OutDiscards]),
        (NetworkErrorKind.DatagramsDropped, [StackCounter.UdpRcvbufErrors, StackCounter.Udp6RcvbufErrors]),
        (NetworkErrorKind.LateDatagrams, [StackCounter.UdpNoPorts, StackCounter.Udp6NoPorts]),
        (NetworkErrorKind.BadChecksum, [StackCounter.TcpInCsumErrors, StackCounter.UdpInCsumErrors, StackCounter.Udp6InCsumErrors]),
        (NetworkErrorKind.ReversePath, [StackCounter.TcpExtIPReversePathFilter]),
        (NetworkErrorKind.Reassembly, [StackCounter.IpReasmFails, StackCounter.Ip6ReasmFails]),
        (NetworkErrorKind.SocketMemory, [StackCounter.TcpExtTCPAbortOnMemory, StackCounter.TcpExtTCPMemoryPressures]),
    ];

    private readonly long[] _current = new long[s_names.Length], _marked = new long[s_names.Length];

    public long Opens => _current[(int)StackCounter.TcpActiveOpens] + _current[(int)StackCounter.TcpPassiveOpens];

    /// <summary>Whether any counter has changed since <see cref="Mark"/>.</summary>
    public bool HasChanged => !_current.AsSpan().SequenceEqual(_marked);

    public bool HasTrouble => Increase(StackCounter.TcpRetransSegs) + Increase(StackCounter.TcpEstabResets) + Increase(StackCounter.TcpAttemptFails) > 0;

    /// <summary>The errors since <see cref="Mark"/>.</summary>
    public IEnumerable<(NetworkErrorKind Kind, long Count)> Errors =>
        s_errors.Select(error => (error.Kind, Count: error.Counters.Sum(Increase))).Where(error => error.Count > 0);

    public void ReadSnmp(NetworkCounters file) => file.Read(s_names.AsSpan(0, (int)StackCounter.TcpExtListenOverflows), _current);

    public void Read(NetworkCounters file) => file.Read(s_names, _current);

    public long Increase(StackCounter counter) => _current[(int)counter] - _marked[(int)counter];

    public void Mark() => _current.CopyTo(_marked, 0);
}
