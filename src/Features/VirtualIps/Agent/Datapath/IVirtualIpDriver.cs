using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// The virtual IPs that are currently assigned to this host. The host answers ARP requests and neighbor solicitations for them, but its own services can't be
/// reached at them.
/// </summary>
/// <remarks>Every call may be repeated; failures are <see cref="KernelException"/>. Used from the event loop; calls complete on it.</remarks>
public interface IVirtualIpDriver
{
    /// <summary>The kernel counts lifetimes in whole seconds, and checks them once a second.</summary>
    static TimeSpan MinLifetime { get; } = TimeSpan.FromSeconds(3);

    /// <summary>No failover should wait longer than this for a dead host.</summary>
    static TimeSpan MaxLifetime { get; } = TimeSpan.FromDays(1);

    /// <summary>Configures exactly these addresses, and removes all others. New ones are announced to the neighbors in the background.</summary>
    /// <param name="addresses">Empty: the host releases all addresses.</param>
    /// <param name="lifetime">
    /// From <see cref="MinLifetime"/> to <see cref="MaxLifetime"/>: the addresses expire within this time unless this is called again. The kernel enforces the
    /// lifetime, so a host whose agent has died stops announcing too. They may expire up to two seconds earlier.
    /// </param>
    /// <exception cref="KernelException">
    /// Some addresses can't be added: the message says which, why, and what to do. All others are configured, and unwanted ones are removed.
    /// </exception>
    Task ConfigureAsync(ImmutableArray<VirtualIp> addresses, TimeSpan lifetime, CancellationToken cancellationToken);

    /// <summary>Extends the lifetime of the host's current virtual IPs, and changes nothing else.</summary>
    Task RenewAsync(TimeSpan lifetime, CancellationToken cancellationToken);

    /// <summary>The host's current virtual IPs, sorted; an earlier agent may have added them.</summary>
    Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken);
}

/// <summary>A virtual IP to configure on a host.</summary>
/// <param name="Binding">Its interfaces and open ports. If null, the interface whose subnet contains the address is used, and the ports are unknown.</param>
public sealed record VirtualIp(IpAddress Address, AddressBinding? Binding = null);
