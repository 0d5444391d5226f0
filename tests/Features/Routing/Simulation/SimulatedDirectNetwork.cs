using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Routing.Agent;

namespace Fabric.Simulation;

/// <summary>Probes take the machines' flow tables and their network, as pods' packets do.</summary>
internal sealed class SimulatedDirectNetwork(SimulationRun run, SimulatedProcess process, SimulatedMachine machine) : IDirectNetwork
{
    private MachineNetwork Network => machine.Spec.Network;

    public async Task<ImmutableHashSet<Cidr>> FindNeighborsAsync(ImmutableArray<TunnelEvent.TunnelOpened> peers, CancellationToken cancellationToken)
    {
        await StepAsync(cancellationToken);
        var distant = Network.BehindRouter.Select(m => m.Spec.Name).ToHashSet();
        return [.. peers.Where(peer => !distant.Contains(machine.Spec.Name) && !distant.Contains(peer.Peer.Value)).SelectMany(peer => peer.PodCidrs)];
    }

    public async Task<bool> ProbeAsync(IpAddress source, IpAddress target, int packetBytes, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await StepAsync(cancellationToken);
        if (new PacketWalk([.. Network.Machines.Where(m => m.HasPower && Network.IsPluggedIn(m))]).Pings(machine, source, target))
            return true;
        await Task.Delay(timeout, process.Time, cancellationToken);
        return false;
    }

    private Task StepAsync(CancellationToken cancellationToken) => Task.Delay(run.Random.UpTo(TimeSpan.FromMilliseconds(5)), process.Time, cancellationToken);
}
