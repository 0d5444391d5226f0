using System.CommandLine;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Features;

/// <summary>A feature's contributions to the agent. A feature overrides only the members that it needs.</summary>
/// <remarks>Flows and host setup follow the node's state and not only the options, so a feature that is off removes its leftovers.</remarks>
public abstract class AgentFeature : IOptionSource
{
    public static IReadOnlyList<AgentFeature> All => InstalledFeatures.Of<AgentFeature>();

    public static IEnumerable<CauseRule> AllCauses => All.Select(feature => feature.Causes).OfType<CauseRule>();

    /// <summary>The datapath numbers that the core and all features reserve, including features that are off.</summary>
    public static IEnumerable<Reservations> AllReservations => [CoreReservations.All, .. All.Select(feature => feature.Reservations).OfType<Reservations>()];

    public virtual IEnumerable<OptionSpec> Options => [];

    /// <summary>Which events cause its flows; null if it has none.</summary>
    public virtual CauseRule? Causes => null;

    /// <summary>Its tables, priorities, register bits, packet marks and other numbers in the datapath; null if it has none.</summary>
    public virtual Reservations? Reservations => null;

    public static FlowPlan NewFlowPlan(NodeOptions options) => new(All.Select(feature => feature.NewFlowSource(options)).OfType<IFlowSource>());

    public virtual NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options;

    public virtual void CheckOptions(NodeOptions options, OptionValues values)
    {
    }

    /// <summary>A journalled state as these options change it at the agent's start, for a dry run.</summary>
    public virtual NodeState StateAtStart(NodeOptions options, NodeState state) => state;

    public virtual IFlowSource? NewFlowSource(NodeOptions options) => null;

    /// <summary>Its nftables rules, routes and settings.</summary>
    public virtual HostSetupFactory? NewHostSetup(NodeOptions options) => null;

    /// <summary>Registers the components that access the host only through registered services. The simulation tests run them too.</summary>
    public virtual void AddServices(IServiceCollection services, NodeOptions options)
    {
    }

    /// <summary>Registers the real drivers, and the components that open files, sockets or network namespaces themselves.</summary>
    public virtual void AddHostServices(IServiceCollection services, NodeOptions options)
    {
    }

    public virtual HostRequirements RequirementsOf(NodeOptions options) => HostRequirements.None;

    /// <summary>Its steps of <c>fabric check</c> on a node. They change nothing.</summary>
    public virtual IEnumerable<CheckResult> CheckHost(NodeOptions options, HostInspection host) => [];

    /// <summary>Its subcommands of <c>fabric-node</c>.</summary>
    public virtual IEnumerable<Command> NewCommands(TimeProvider time) => [];

    /// <param name="options">Only those with <see cref="OptionSpec.IsForUninstall"/> may be read.</param>
    public virtual HostCleanup CleanupOf(RawOptions options) => new();
}
