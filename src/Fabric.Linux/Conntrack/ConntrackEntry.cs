using System.Net;

namespace Fabric.Linux.Conntrack;

/// <summary>A connection in the kernel's conntrack table.</summary>
/// <param name="Zone">0 is the host's own. The kernel datapath of Open vSwitch uses others.</param>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="Original">The direction of the first packet, before any translation.</param>
/// <param name="Reply">The opposite direction, as the endpoint sends it.</param>
public readonly record struct ConntrackEntry(ushort Zone, byte Protocol, ConntrackTuple Original, ConntrackTuple Reply);

/// <summary>One direction of a connection. The ports are 0 for a protocol that has none.</summary>
public readonly record struct ConntrackTuple(IPAddress Source, IPAddress Destination, ushort SourcePort, ushort DestinationPort);
