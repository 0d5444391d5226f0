using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The network by which machines reach each other at their VTEPs. The way to the cluster store is another one.</summary>
internal sealed class MachineNetwork
{
    public const int MtuBytes = 1500, VxlanBytes = 50;

    private readonly List<SimulatedMachine> _machines = [];
    private readonly HashSet<SimulatedMachine> _unplugged = [];

    public IReadOnlyList<SimulatedMachine> Machines => _machines;

    /// <summary>Machines in a subnet of their own. The router between the subnets knows the pod CIDRs.</summary>
    public HashSet<SimulatedMachine> BehindRouter { get; } = [];

    /// <summary>Machines whose packets pass only with their own source address, as in a cloud.</summary>
    public HashSet<SimulatedMachine> SourceChecked { get; } = [];

    /// <summary>Machines whose agents reach all others, but not each other.</summary>
    public HashSet<SimulatedMachine> Separated { get; } = [];

    /// <summary>UDP ports that a firewall blocks on all machines.</summary>
    public HashSet<int> BlockedPorts { get; } = [];

    public void Add(SimulatedMachine machine) => _machines.Add(machine);

    /// <summary>Nothing gets from the machine to others, or from them to it.</summary>
    public void Unplug(SimulatedMachine machine) => _unplugged.Add(machine);

    public void PlugIn(SimulatedMachine machine) => _unplugged.Remove(machine);

    public bool IsPluggedIn(SimulatedMachine machine) => !_unplugged.Contains(machine);

    /// <summary>Each floating address that machines answer for now, with these machines. Nobody hears one that is unplugged.</summary>
    public ILookup<IpAddress, SimulatedMachine> Holders() => _machines.Where(m => m.HasPower && IsPluggedIn(m))
        .SelectMany(m => m.Kernel.VirtualIps.Select(a => (Address: a, Machine: m))).ToLookup(h => h.Address, h => h.Machine);

    /// <summary>A node's agent, if it runs and another machine reaches it.</summary>
    public SimulatedNode? FindAgent(NodeName node, SimulatedMachine asking) =>
        _machines.Find(m => m.Spec.Name == node.Value && m != asking && IsPluggedIn(m) && IsPluggedIn(asking) && !Separated.IsSupersetOf([m, asking]))?.Agent
            is { Process: { IsAlive: true, IsPaused: false } } agent ? agent : null;

    /// <summary>Whether a machine with the address has power and hears the others.</summary>
    public bool Answers(IpAddress address) => _machines.Exists(m => m is { HasPower: true } && IpAddress.Parse(m.Spec.Vtep) == address && IsPluggedIn(m));
}
