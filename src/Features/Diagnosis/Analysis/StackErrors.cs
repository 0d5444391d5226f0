using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Describes the errors that the network stacks of pods and nodes count.</summary>
internal static class StackErrors
{
    /// <summary>Whether an error concerns the route's protocol and the target's port.</summary>
    public static bool AppliesTo(NetworkError error, ClientRoute route, Leg leg) => error.Peer is null
        && (error.Port == 0 || error.Port == leg.Port) && error.Kind switch
        {
            NetworkErrorKind.DatagramsDropped or NetworkErrorKind.Reassembly => route.Protocol != PacketProtocol.Tcp,
            NetworkErrorKind.AcceptQueueFull or NetworkErrorKind.NotReading or NetworkErrorKind.SocketMemory => route.Protocol == PacketProtocol.Tcp,
            _ => true,
        };

    /// <summary>A sentence for each kind of error that loses packets or requests.</summary>
    public static IEnumerable<string> Describe(IEnumerable<NetworkError> errors, string owner) => Clauses(errors, owner).Select(clause => $"{clause}.");

    public static IEnumerable<string> Clauses(IEnumerable<NetworkError> errors, string owner) =>
        from kind in errors.GroupBy(error => error.Kind)
        let count = DiagnosisText.Count(kind.Sum(error => error.Count), "time")
        let port = kind.Last().Port > 0 ? $" on tcp/{kind.Last().Port}" : ""
        let text = kind.Key switch
        {
            NetworkErrorKind.AcceptQueueFull => $"had a full accept queue{port}",
            NetworkErrorKind.NotReading => $"left requests{port} unread for seconds",
            NetworkErrorKind.DatagramsDropped => $"dropped UDP datagrams {count}, because a socket's receive buffer was full",
            NetworkErrorKind.BadChecksum => $"dropped packets with a wrong checksum {count}",
            NetworkErrorKind.ReversePath => $"dropped packets {count} in its reverse path filter (rp_filter)",
            NetworkErrorKind.Reassembly => $"failed {count} to reassemble fragments",
            NetworkErrorKind.SocketMemory => "ran out of memory for TCP (net.ipv4.tcp_mem)",
            _ => null,
        }
        where text is not null
        select $"{owner} {text}, last at {DiagnosisText.Time(kind.Max(error => error.Last))}";
}
