using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Simulation;

/// <summary>The machine's floating addresses as one agent reaches them; they outlive it, and end by the machine's clock.</summary>
internal sealed class SimulatedVirtualIpDriver(SimulationRun run, SimulatedProcess process, SimulatedMachine machine) : IVirtualIpDriver
{
    public Task ConfigureAsync(ImmutableArray<VirtualIp> addresses, TimeSpan lifetime, CancellationToken cancellationToken) =>
        PutAsync([.. addresses.Select(a => a.Address)], lifetime);

    public Task RenewAsync(TimeSpan lifetime, CancellationToken cancellationToken) => PutAsync(machine.Kernel.VirtualIps, lifetime);

    private async Task PutAsync(ImmutableArray<IpAddress> addresses, TimeSpan atMost)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(atMost, IVirtualIpDriver.MinLifetime);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(atMost, IVirtualIpDriver.MaxLifetime);
        var latest = run.Loop.Now + process.Time.ToWorld(atMost);
        await StepAsync("add virtual IPs");
        var own = IpAddress.Parse(machine.Spec.Vtep);
        // The kernel may be up to two seconds early.
        machine.Kernel.Hold(addresses.Remove(own), latest - run.Random.UpTo(TimeSpan.FromSeconds(2)));
        if (addresses.Contains(own))
            throw new KernelException(RejectionCode.Kernel, "add virtual IPs", $"{own} can't be configured on this node: the machine has it already",
                isTransient: false);
    }

    public async Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken)
    {
        await StepAsync("read virtual IPs");
        return machine.Kernel.VirtualIps;
    }

    private async Task StepAsync(string operation)
    {
        run.Loop.AssertOnLoop(operation);
        machine.StepTaken($"kernel {operation}");
        await Task.Delay(run.Random.UpTo(machine.Faults.SlowestCall), process.Time);
        if (run.Random.Chance(machine.Faults.KernelFails))
            throw new KernelException(RejectionCode.Kernel, operation, "simulated failure", isTransient: true);
    }
}
