using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>One line of input of <c>fabric probe</c>: ports to open, and then packets to send.</summary>
/// <param name="Token">Prefixes every message of this run, so that unrelated replies and datagrams are ignored.</param>
internal sealed record ProbeRequest(string Token, ImmutableArray<Listener> Listeners, ImmutableArray<Probe> Probes);

/// <summary>One line of output of <c>fabric probe</c>.</summary>
/// <param name="Mtu">The MTU of <c>eth0</c>; 0 if there is no such interface.</param>
/// <param name="ListenerErrors">For each listener, why its port can't be opened, or null.</param>
internal sealed record ProbeResponse(int Mtu, ImmutableArray<string?> ListenerErrors, ImmutableArray<ProbeResult> Results);

/// <summary>A port on which to answer probes.</summary>
/// <param name="Address">Null: all addresses of both families.</param>
internal sealed record Listener(bool IsUdp, int Port, IpAddress? Address = null);

[JsonConverter(typeof(JsonStringEnumConverter<ProbeKind>))]
internal enum ProbeKind
{
    Tcp,

    /// <summary>A TCP connection that should fail.</summary>
    TcpDenied,

    /// <summary>A datagram, fragmented if it is larger than the MTU.</summary>
    Udp,

    /// <summary>A datagram that may not be fragmented.</summary>
    UdpWhole,

    /// <summary>A DNS query for <see cref="Probe.Name"/>, whose answer should have the address.</summary>
    Dns,
}

/// <param name="PacketBytes">A datagram's size with its IP and UDP headers; 0: small.</param>
/// <param name="FollowsPathMtu">Whether an unfragmented datagram may shrink to the MTU reported by an ICMP error.</param>
/// <param name="IsConnectOnly">Whether the server is another program at <paramref name="Name"/>, so that a TCP handshake is enough.</param>
internal sealed record Probe(
    ProbeKind Kind, IpAddress Address, int Port, int PacketBytes = 0, string? Name = null, bool FollowsPathMtu = false, bool IsConnectOnly = false)
{
    /// <summary>A probe that only completes a TCP handshake with <paramref name="host"/>. Its address is a placeholder.</summary>
    public static Probe Connect(string host, int port) => new(ProbeKind.Tcp, IpAddress.Parse("127.0.0.1"), port, Name: host, IsConnectOnly: true);
}

/// <param name="Error">Why there was no reply; null if there was one.</param>
/// <param name="LargestBytes">The largest unfragmented packet that got a reply, if the requested size got none.</param>
internal sealed record ProbeResult(string? Error, int? LargestBytes = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ProbeRequest))]
[JsonSerializable(typeof(ProbeResponse))]
internal sealed partial class ProbeJson : JsonSerializerContext;
