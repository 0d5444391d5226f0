using System.CommandLine;
using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// Serves the configurations of ovs-cni, Linen, k-vswitch and ovn4nfv, reaches nodes that still run flannel or k-vswitch, and finds what other plugins have
/// left.
/// </summary>
public sealed class CompatibilityAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => CompatibilityOptions.Specs;

    public override Reservations Reservations =>
        new Reservations("Compatibility").Range(NumberKind.ConntrackZone, FilterLayout.FirstZone, FilterLayout.LastZone);

    public static IContribution[] ForAgent() =>
    [
        .. CompatibilityFeature.ForJournals(), new CompatibilityAgentFeature(), new VSwitchStartStep(), new FlannelStartStep(), new CiliumStartStep(),
        new CiliumPlugin(), new CalicoPlugin(), new FlannelPlugin(),
    ];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => CompatibilityOptions.Read(options, values);

    public override void CheckOptions(NodeOptions options, OptionValues values) => options.Compatibility.Check(options, values);

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddLinen().AddSingleton<ConfigurationReader, VSwitchConfigurationReader>().AddOvsCni(options);
        if (options.Kubernetes is not null)
            services.AddOvn4nfv();
        if (options.Compatibility.HasVSwitchPeers)
            services.AddPart<VSwitchPeers>();
        if (options.Compatibility.HasFlannelPeers)
            services.AddPart<FlannelPeers>();
    }

    public override HostRequirements RequirementsOf(NodeOptions options)
    {
        var cilium = options.Compatibility.RemovesCilium ? new CiliumPlugin() : null;
        return new HostRequirements
        {
            PodDevices = options.Compatibility.HasFlannelPeers ? ["cni0", "flannel"] : [],
            RemovesRoute = (route, link) => cilium is not null && (cilium.OwnsDevice(link) || cilium.OwnsPodRoute(route, link)),
            RemovesConfiguration = path => cilium?.OwnsConfiguration(path) == true,
        };
    }

    public override IEnumerable<CheckResult> CheckHost(NodeOptions options, HostInspection host) => LeftoverCheck.Run(options, host);

    public override IEnumerable<Command> NewCommands(TimeProvider time) => [new RemoveCiliumCommand(time).Create()];

    public override HostCleanup CleanupOf(RawOptions options) => OvsCniParts.Cleanup(options) with { LinkGroups = [VlanInterfaces.Group, FilterLinks.Group] };
}
