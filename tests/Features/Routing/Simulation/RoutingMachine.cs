using Fabric.Agent.Options;
using Fabric.Routing;
using Fabric.Routing.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>A machine's routing mode and probes.</summary>
internal sealed class RoutingMachine(SimulationRun run, SimulatedMachine machine) : MachineFeature
{
    public RoutingMode Mode { get; set; }

    public override NodeOptions Configure(NodeOptions options) => options.WithRoutingMode(Mode);

    public override void AddDrivers(IServiceCollection services, SimulatedProcess process) =>
        services.AddSingleton<IDirectNetwork>(new SimulatedDirectNetwork(run, process, machine));
}

internal static class RoutingMachines
{
    extension(SimulatedMachine machine)
    {
        public RoutingMode RoutingMode
        {
            get => machine.Feature<RoutingMachine>().Mode;
            set => machine.Feature<RoutingMachine>().Mode = value;
        }
    }
}
