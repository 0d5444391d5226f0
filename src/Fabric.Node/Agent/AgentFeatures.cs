using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Encryption.Agent;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Addresses;
using Fabric.Node.Bgp;
using Fabric.Node.Compatibility;
using Fabric.Node.Compatibility.Flannel;
using Fabric.Node.Compatibility.KVSwitch;
using Fabric.Node.Compatibility.Linen;
using Fabric.Node.Compatibility.Ovn4nfv;
using Fabric.Node.Compatibility.OvsCni;
using Fabric.Node.Connections;
using Fabric.Node.Egress;
using Fabric.Node.Install;
using Fabric.Node.Policies;
using Fabric.Node.Services;
using Fabric.Node.Traffic;
using Fabric.Routing.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Agent;

/// <summary>What the agent is made of.</summary>
public static class AgentFeatures
{
    public static void Install() => InstalledFeatures.Install(
        HistoryFeatures.ForJournals(),
        [new PolicyAgentFeature(), new ServicesAgentFeature(), new EgressAgentFeature(), new BgpAgentFeature()],
        RoutingAgentFeature.ForAgent(),
        EncryptionAgentFeature.ForAgent(),
        [new FlowRecordsAgentFeature(), new CompatibilityAgentFeature()]);

    /// <summary>Registers the features that use the machine only through registered services. The simulation runs this same list.</summary>
    public static IServiceCollection AddFeatures(this IServiceCollection services, NodeOptions options)
    {
        services.AddControlPlane().AddCluster().AddAddresses();
        foreach (var feature in AgentFeature.All)
            feature.AddServices(services, options);
        if (options.Kubernetes is not null)
        {
            services.AddKubernetes().AddAddressEvents();
            services.AddEgress();
        }
        if (options is { Kubernetes: not null, FollowsPolicies: true })
            services.AddPolicies();
        else
            services.AddNoPolicies();
        return options.Services == ServiceScope.Off ? services : services.AddServices();
    }

    /// <summary>Registers the real machine, and the features that open its files, sockets or network namespaces themselves.</summary>
    public static IServiceCollection AddHostFeatures(this IServiceCollection services, NodeOptions options)
    {
        services.AddMachine().AddHostWatch().AddPart<MountWatch>().AddLinen().AddVSwitch();
        services.AddBgp(options.Bgp);
        foreach (var feature in AgentFeature.All)
            feature.AddHostServices(services, options);
        services.AddOvsCni(options);
        services.AddInterfacePublisher((s, changed) => s.GetRequiredService<HostNetworkWatch>().Changed += changed);
        if (options.MetricsAddress is not null)
            services.AddSingleton(s => new NodeMetrics(s.GetRequiredService<AgentIdentity>().Version));
        if (options.UsesRemoting)
            services.AddRemoting();
        var hasKubernetes = options.Kubernetes is not null;
        if (hasKubernetes)
            services.AddOvn4nfv();
        if (hasKubernetes && options.HasVSwitchPeers)
            services.AddVSwitchPeers();
        if (options.HasFlannelPeers)
            services.AddPart<FlannelPeers>();
        services.AddPodNames().AddFlowRecords(options);
        if (hasKubernetes && options.FollowsPolicies)
            services.AddPolicyTests();
        if (hasKubernetes && options.FollowsPolicies && options.LoggedDrops != LoggedDrops.Off)
            services.AddDropLog();
        if (options.Services == ServiceScope.Off)
            services.AddNoServices();
        if (options is { Services: ServiceScope.All, ServiceHealthAddress: { } address })
            services.AddServiceHealth(address);
        if (options is { Services: ServiceScope.All, Kubernetes.Kubeconfig: null })
            services.AddApiServerAddressCheck(options);
        if (options.Installation is { } wanted)
            services.AddInstallation(wanted);
        return services;
    }
}
