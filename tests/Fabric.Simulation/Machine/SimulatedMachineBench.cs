using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Simulation;

/// <summary>Two simulated machines whose agents never come up: their kernels are the test's alone.</summary>
internal sealed class SimulatedMachineBench : MachineBench
{
    private readonly SimulationRun _run;
    private readonly SimulatedMachine _machine;
    private readonly SimulatedMachine _other;

    public SimulatedMachineBench(SimulationRun run)
    {
        _run = run;
        var network = new MachineNetwork();
        _machine = SimulatedMachine.WithoutAgent(run, new MachineSpec { Network = network });
        _other = SimulatedMachine.WithoutAgent(run, new MachineSpec { Name = "node-b", Vtep = "172.30.0.2", Network = network });
        Process = run.Loop.Start("contract");
        Probe = new SimulatedProbe(run, Process, _machine);
    }

    public SimulatedProcess Process { get; }

    public override IpAddress Own => IpAddress.Parse(_machine.Spec.Vtep);

    public override IReadOnlyList<IpAddress> Other => [IpAddress.Parse(_other.Spec.Vtep)];

    public override IHostProbe Probe { get; }

    public override IVirtualIpDriver NewAddresses() => new SimulatedVirtualIpDriver(_run, Process, _machine);

    public override void EndOther() => _other.PowerOff();

    public override void Unplug() => _machine.Spec.Network.Unplug(_machine);

    public override async Task EventuallyAsync(Func<Task<bool>> condition, string what)
    {
        var began = _run.Loop.Now;
        while (!await condition())
        {
            Assert.True(_run.Loop.Now - began < TimeSpan.FromMinutes(1), $"in vain: {what}");
            await Task.Delay(TimeSpan.FromMilliseconds(5), Process.Time);
        }
    }

    public override void Dispose()
    {
    }
}
