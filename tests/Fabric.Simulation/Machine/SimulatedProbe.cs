using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Asks over the machines' network, which loses no packet while it is whole.</summary>
internal sealed class SimulatedProbe(SimulationRun run, SimulatedProcess process, SimulatedMachine asking) : IHostProbe
{
    public async Task<PingResult> PingAsync(IpAddress host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        run.Loop.AssertOnLoop("ask a machine");
        var network = asking.Spec.Network;
        await Task.Delay(run.Random.UpTo(timeout / 2), process.Time, cancellationToken);
        if (!network.IsPluggedIn(asking))
            return PingResult.Unknown;
        if (network.Answers(host))
            return PingResult.Alive;
        await Task.Delay(timeout / 2, process.Time, cancellationToken);
        return network.Answers(host) ? PingResult.Alive : PingResult.Silent;
    }
}
