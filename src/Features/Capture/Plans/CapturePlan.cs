using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Which packets to capture, with all names resolved. Every node gets the same plan, and chooses its interfaces from it.</summary>
/// <param name="Target">Null for all traffic of <paramref name="Source"/>.</param>
/// <param name="ClientAliases">The addresses that masquerading may give the source; null if the target may see any address.</param>
/// <param name="Ports">Source or destination ports; empty for all. For a Service they include the target ports.</param>
/// <param name="IncludesUnderlay">Whether the nodes' own interfaces are captured, even if no end is a node.</param>
/// <param name="Interfaces">The names of the interfaces to capture; empty for the default ones.</param>
internal sealed record CapturePlan(CaptureEnd Source, CaptureEnd? Target, ImmutableArray<IpAddress>? ClientAliases, PacketProtocol? Protocol,
    ImmutableArray<ushort> Ports, bool IncludesUnderlay, ImmutableArray<string> Interfaces);

/// <summary>One end of the captured traffic.</summary>
/// <param name="Pods">Null if it is not made of pods.</param>
/// <param name="Hosts">The nodes whose own network it is, as for a hostNetwork pod.</param>
/// <param name="Addresses">All its known addresses, including a Service's.</param>
internal sealed record CaptureEnd(PodSelector? Pods, ImmutableArray<NodeName> Hosts, ImmutableArray<IpAddress> Addresses)
{
    public bool IsOutsideCluster() => Pods is null && Hosts.IsEmpty;

    public CaptureEnd WithAddresses(IEnumerable<IpAddress> more) => this with { Addresses = [.. Addresses.Union(more).Order()] };
}
