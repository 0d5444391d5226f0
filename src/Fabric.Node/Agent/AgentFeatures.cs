using Fabric.Messages;
using Fabric.Node.Addresses;
using Fabric.Node.Base;
using Fabric.Node.Compatibility.KVSwitch;
using Fabric.Node.Compatibility.Linen;
using Fabric.Node.Compatibility.Ovn4nfv;
using Fabric.Node.Compatibility.OvsCni;
using Fabric.Node.Egress;
using Fabric.Node.Endpoints;
using Fabric.Node.Install;
using Fabric.Node.Kubernetes;
using Fabric.Node.Options;
using Fabric.Node.Policies;
using Fabric.Node.Remoting;
using Fabric.Node.Services;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Agent;

/// <summary>What the agent is made of.</summary>
internal static class AgentFeatures
{
    /// <summary>Registers all features that the options ask for, in the order in which they begin.</summary>
    public static IServiceCollection AddFeatures(this IServiceCollection services, NodeOptions options)
    {
        services.AddMachine().AddControlPlane().AddHostWatch().AddLinen().AddVSwitch().AddCluster();
        services.AddOvsCni(options);
        if (options.MetricsAddress is not null)
            services.AddSingleton(s => new NodeMetrics(s.GetRequiredService<AgentIdentity>().Version));
        if (options.UsesRemoting)
            services.AddRemoting();
        services.AddAddresses((s, changed) => s.GetRequiredService<HostNetworkWatch>().Changed += changed);
        var hasKubernetes = options.Kubernetes is not null;
        if (hasKubernetes)
            services.AddKubernetes().AddOvn4nfv().AddEgress();
        if (hasKubernetes && options.HasVSwitchPeers)
            services.AddVSwitchPeers();
        if (hasKubernetes && options.FollowsPolicies)
            services.AddPolicies().AddConnectionRecord();
        else
            services.AddNoPolicies();
        if (hasKubernetes && options.FollowsPolicies && options.LoggedDrops != LoggedDrops.Off)
            services.AddDropLog();
        if (options.Services == ServiceScope.Off)
            services.AddNoServices();
        else
            services.AddServices();
        if (options is { Services: ServiceScope.All, ServiceHealthAddress: { } address })
            services.AddServiceHealth(address);
        if (options is { Services: ServiceScope.All, Kubernetes.Kubeconfig: null })
            services.AddApiServerAddressCheck(options);
        if (options.Installation is { } wanted)
            services.AddInstallation(wanted);
        return services;
    }

    /// <summary>What features remove when Fabric is uninstalled.</summary>
    public static IEnumerable<FeatureCleanup> Cleanups(RawOptions options) =>
    [
        OvsCniFeature.Cleanup(options),
    ];
}
