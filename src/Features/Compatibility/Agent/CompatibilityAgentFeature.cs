using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Compatibility.Agent;

/// <summary>Serves the configurations of ovs-cni, Linen, k-vswitch and ovn4nfv, and reaches nodes that still run flannel or k-vswitch.</summary>
public sealed class CompatibilityAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => CompatibilityOptions.Specs;

    public static IContribution[] ForAgent() =>
        [.. CompatibilityFeature.ForJournals(), new CompatibilityAgentFeature(), new VSwitchStartStep(), new FlannelStartStep()];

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

    public override HostRequirements RequirementsOf(NodeOptions options) =>
        new() { PodDevices = options.Compatibility.HasFlannelPeers ? ["cni0", "flannel"] : [] };

    public override HostCleanup CleanupOf(RawOptions options) => OvsCniParts.Cleanup(options) with { LinkGroups = [VlanInterfaces.Group] };
}
