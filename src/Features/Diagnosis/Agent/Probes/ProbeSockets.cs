using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.DomainNames;
using Fabric.FlowRecords.Agent;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Opens a probe's sockets in the client's network namespace, where its routes and policies apply to them. Thread-safe.</summary>
/// <param name="sources">The addresses from which the namespace may send.</param>
internal sealed class ProbeSockets(NetworkNamespace ns, ImmutableArray<IpAddress> sources, ProbeRequest request, ProbeTraffic traffic, TimeProvider time)
{
    private readonly ConcurrentDictionary<ushort, bool> _tcpPorts = [];

    public NetworkNamespace Namespace => ns;

    public ProbeRequest Request => request;

    /// <summary>The request's targets, or the addresses of its name.</summary>
    public ImmutableArray<ProbeEndpoint> Targets { get; set; } = request.Targets;

    public ProbeTraffic Traffic => traffic;

    public TimeProvider Time => time;

    public static ProbeOutcome OutcomeOf(Exception failure) => (failure as SocketException)?.SocketErrorCode switch
    {
        null or SocketError.TimedOut or SocketError.OperationAborted => ProbeOutcome.Unanswered,
        SocketError.ConnectionRefused or SocketError.ConnectionReset => ProbeOutcome.Refused,
        _ => ProbeOutcome.NotSent,
    };

    public bool IsTarget(IpAddress address) => Targets.Any(target => target.Address == address);

    /// <summary>Keeps the errors for a name out of the flow records.</summary>
    public void AddLookup(string name)
    {
        foreach (var source in sources)
            traffic.AddLookup(source, name);
    }

    public bool IsOwnPort(ushort port) => _tcpPorts.ContainsKey(port);

    /// <summary>Returns a socket that has its source port already, so that flow records can leave its connection out.</summary>
    public Socket Open(IpAddress target, ushort port, ProtocolType protocol)
    {
        var any = target.IsV6 ? IPAddress.IPv6Any : IPAddress.Any;
        var socket = ns.Run(() => new Socket(any.AddressFamily, protocol == ProtocolType.Tcp ? SocketType.Stream : SocketType.Dgram, protocol));
        try
        {
            socket.Bind(new IPEndPoint(any, 0));
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
        var sourcePort = (ushort)((IPEndPoint)socket.LocalEndPoint!).Port;
        var translated = port == DnsLayout.DnsPort ? request.ResolverReplicas.Concat(request.Targets) : request.Targets;
        foreach (var source in sources.Where(source => source.IsV6 == target.IsV6))
            traffic.AddConnection(source, (byte)protocol, sourcePort, translated.Select(other => other.Port).Append(port).Distinct());
        if (protocol == ProtocolType.Tcp)
            _tcpPorts[sourcePort] = true;
        return socket;
    }
}
