using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// The addresses that the cluster has placed at this machine for now. The machine answers ARP and neighbour solicitations for them, and nothing of its own
/// can be reached by them.
/// </summary>
/// <remarks>Every call may be repeated; failures are <see cref="KernelException"/>. Used from the event loop; calls complete on it.</remarks>
public interface IVirtualIpDriver
{
    /// <summary>The kernel counts whole seconds, and looks once a second.</summary>
    static TimeSpan Shortest { get; } = TimeSpan.FromSeconds(3);

    /// <summary>Nobody waits longer for a dead machine.</summary>
    static TimeSpan Longest { get; } = TimeSpan.FromDays(1);

    /// <summary>Holds exactly these addresses, and lets go of all others. New ones are announced to the neighbours, which goes on in the background.</summary>
    /// <param name="addresses">Empty: the machine lets go of all.</param>
    /// <param name="atMost">
    /// From <see cref="Shortest"/> to <see cref="Longest"/>: when the machine has let go of them unless this is called again. The kernel itself counts, so a
    /// machine whose agent has died falls silent too. It may do so up to two seconds earlier.
    /// </param>
    /// <exception cref="KernelException">
    /// Some can't be held: the message says which, why, and what to do. All others are held as asked, and what was to go is gone.
    /// </exception>
    Task HoldAsync(ImmutableArray<VirtualIp> addresses, TimeSpan atMost, CancellationToken cancellationToken);

    /// <summary>Extends the lifetime of the addresses that the machine holds, and changes nothing else.</summary>
    Task RenewAsync(TimeSpan atMost, CancellationToken cancellationToken);

    /// <summary>The addresses that the machine holds now, in order; an earlier agent may have taken them.</summary>
    Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken);
}

/// <summary>An address that a machine is to hold.</summary>
/// <param name="Binding">Null: on the interface whose subnet has it, with unknown ports.</param>
public sealed record VirtualIp(IpAddress Address, AddressBinding? Binding = null);
