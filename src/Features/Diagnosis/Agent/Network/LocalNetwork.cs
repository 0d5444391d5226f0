using System.Collections.Immutable;
using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>The network namespace of one of the node's pods, or the node's own.</summary>
/// <param name="Address">The pod's address; null for the node.</param>
/// <param name="Pod">NAMESPACE/NAME; null for the node.</param>
internal sealed record LocalNetwork(SandboxRef? Sandbox, IpAddress? Address, string? Pod)
{
    /// <summary>All addresses of its interface, because a resolver may be in the other IP family.</summary>
    public ImmutableArray<IpAddress> Addresses { get; init; } = [];

    public static LocalNetwork Host { get; } = new(null, null, null);

    /// <returns>Null if no pod on the node's default network has the address.</returns>
    public static LocalNetwork? OfPod(NodeState state, IpAddress address) => state.Ports.Values
        .Where(port => port is { Stage: PortStage.Ready, Request: { UserBridge: null, Virtual: null } } && port.Addresses.Any(own => own.Address == address))
        .Select(port =>
            new LocalNetwork(port.Request!.Sandbox, address, port.Request.Pod?.ToString()) { Addresses = [.. port.Addresses.Select(own => own.Address)] })
        .FirstOrDefault();

    /// <summary>Whether an error comes from the kernel, or from a pod that has just ended.</summary>
    public static bool IsKernelError(Exception e) =>
        e is SystemCallException or NetlinkException or SocketException or IOException or UnauthorizedAccessException;

    /// <exception cref="IOException">The namespace is gone.</exception>
    public NetworkNamespace Open() =>
        Sandbox is null ? NetworkNamespace.Own : LinuxSandbox.Find(Sandbox) ?? throw new IOException($"the network namespace of {Pod} can't be opened");
}
