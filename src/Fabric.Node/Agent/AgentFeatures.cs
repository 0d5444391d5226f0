using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Archive.Agent;
using Fabric.Bgp.Agent;
using Fabric.Capture.Agent;
using Fabric.Compatibility.Agent;
using Fabric.Diagnosis.Agent;
using Fabric.DomainNames.Agent;
using Fabric.Egress.Agent;
using Fabric.Encryption.Agent;
using Fabric.FlowRecords.Agent;
using Fabric.IpPools.Agent;
using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.Policy.Agent;
using Fabric.Routing.Agent;
using Fabric.Services.Agent;
using Fabric.VirtualIps.Agent;
using Fabric.WhatIf.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Agent;

/// <summary>The features that are compiled into the agent.</summary>
public static class AgentFeatures
{
    /// <summary>The order matters: each feature comes after its dependencies, and Services after the virtual IPs that are forwarded to them.</summary>
    public static void Install() => InstalledFeatures.Install(
    [
        PolicyAgentFeature.ForAgent(),
        DomainNamesAgentFeature.ForAgent(),
        VirtualIpsAgentFeature.ForAgent(),
        ServicesAgentFeature.ForAgent(),
        EgressAgentFeature.ForAgent(),
        IpPoolsAgentFeature.ForAgent(),
        RoutingAgentFeature.ForAgent(),
        BgpAgentFeature.ForAgent(),
        EncryptionAgentFeature.ForAgent(),
        FlowRecordsAgentFeature.ForAgent(),
        DiagnosisAgentFeature.ForAgent(),
        CaptureAgentFeature.ForAgent(),
        WhatIfAgentFeature.ForAgent(),
        ArchiveAgentFeature.ForAgent(),
        CompatibilityAgentFeature.ForAgent(),
    ]);

    /// <summary>Registers the components that access the host only through registered services. The simulation runs them too.</summary>
    internal static IServiceCollection AddFeatures(this IServiceCollection services, NodeOptions options)
    {
        services.AddControlPlane().AddCluster().AddSingletonController((s, leaderTerm) => s.Create<OverlayChangeController>(leaderTerm));
        if (options.Kubernetes is not null)
            services.AddKubernetes();
        foreach (var feature in AgentFeature.All)
            feature.AddServices(services, options);
        return services;
    }

    /// <summary>Registers the real drivers, and the components that open files, sockets or network namespaces directly.</summary>
    internal static IServiceCollection AddHostFeatures(this IServiceCollection services, NodeOptions options)
    {
        services.AddHostDrivers().AddHostWatch().AddPart<MountWatch>();
        if (options.Kubernetes is not null)
            services.AddStoredPods();
        if (options.MetricsAddress is not null)
            services.AddSingleton(s => new NodeMetrics(s.GetRequiredService<AgentIdentity>().Version));
        if (options.UsesRemoting)
            services.AddRemoting();
        foreach (var feature in AgentFeature.All)
            feature.AddHostServices(services, options);
        return options.Installation is { } installation ? services.AddInstallation(installation) : services;
    }
}
