using Fabric.Agent.Options;
using Fabric.Ovs.Tracing;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>A feature's part of a simulated machine. Every machine has one object of each derived class, made with the run and the machine.</summary>
internal abstract class MachineFeature
{
    private static readonly Type[] s_types =
    [
        .. typeof(MachineFeature).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(MachineFeature)))
            .OrderBy(type => type.Name, StringComparer.Ordinal),
    ];

    public static MachineFeature[] AllOf(SimulationRun run, SimulatedMachine machine) =>
        [.. s_types.Select(type => (MachineFeature)Activator.CreateInstance(type, run, machine)!)];

    /// <summary>The options with which the machine's next agent starts.</summary>
    public abstract NodeOptions Configure(NodeOptions options);

    /// <summary>Registers what stands in for the feature's host services.</summary>
    public abstract void AddDrivers(IServiceCollection services, SimulatedProcess process);

    /// <summary>Forgets what the kernel held.</summary>
    public virtual void Reboot()
    {
    }

    /// <summary>Forgets what the state directory held.</summary>
    public virtual void LoseFiles()
    {
    }

    /// <summary>A tunnel packet of this machine as it arrives at another.</summary>
    public virtual Packet Send(Packet packet, SimulatedMachine to) => packet;
}
