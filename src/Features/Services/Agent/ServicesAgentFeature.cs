using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Services.Agent;

/// <summary>Registers the Service proxy in the agent. It is also needed without the Kubernetes API, to clean up after an earlier agent that ran it.</summary>
public sealed class ServicesAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => ServiceOptions.Specs;

    public override CauseRule Causes => ServiceFlowSource.Causes;

    public override Reservations Reservations => new Reservations("Services")
        .CookieKinds(ServicesFeature.FlowKind)
        .Tables(new ServiceLayout().Tables)
        .ServicePriorities()
        .Bits(ServiceLayout.Refused, ServiceLayout.Masqueraded, ServiceLayout.HostReply, ServiceLayout.ZoneChecked, ServiceLayout.LookedUp,
            ServiceLayout.PortChecked, ServiceLayout.Reordered, ServiceLayout.AffinityEndpoint, ServiceLayout.CtToService, ServiceLayout.CtMasqueraded)
        .Bits(ServiceLayout.Relayed, ServiceLayout.Remapped, ServiceLayout.NeedsMasquerade, ServiceLayout.ToPeerAddress, ServiceLayout.PeerLow,
            ServiceLayout.PeerHigh, ServiceLayout.DialledPort, ServiceLayout.DialledProtocol, ServiceLayout.CtRelayed, ServiceLayout.CtRemapped,
            ServiceLayout.CtRefused, ServiceLayout.CtEntryNode)
        .Numbers(NumberKind.ConntrackZone, ServiceLayout.ServiceZone, ServiceLayout.MasqueradeZone);

    public static IContribution[] ForAgent() => [.. ServicesFeature.ForJournals(), new ServicesAgentFeature(), new ApiServerStartStep()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => ServiceOptions.Read(options, values);

    public override void CheckOptions(NodeOptions options, OptionValues values)
    {
        if (options.Services != ServiceScope.Off)
            values.FailWithoutKubernetes(options, "services", "Services need the Kubernetes API");
    }

    public override NodeState StateAtStart(NodeOptions options, NodeState state) => state.With(ServiceFollower.AtStart(state.Services, options));

    public override IFlowSource NewFlowSource(NodeOptions options) => new ServiceFlowSource(options.Proxy.NodePortCidrs);

    public override HostSetupFactory NewHostSetup(NodeOptions options) =>
        ServiceHostSetup.CreateFactory(options.Proxy.NodePortCidrs, options.Proxy.HasLocalhostNodePorts, options.Proxy.MinConntrackEntries);

    public override void AddServices(IServiceCollection services, NodeOptions options)
    {
        if (options.Services != ServiceScope.Off)
            services.AddServiceProxy();
    }

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        if (options.Services == ServiceScope.Off)
            services.AddServiceCleanup();
        if (options is { Services: ServiceScope.All, Proxy.HealthAddress: { } address })
            services.AddServiceHealth(address);
        if (options is { Services: ServiceScope.All, Kubernetes.Kubeconfig: null })
            services.AddApiServerAddressCheck(options);
    }
}
