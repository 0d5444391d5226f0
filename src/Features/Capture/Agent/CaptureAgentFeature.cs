using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Capture.Agent;

/// <summary>Captures packets for <c>fabric capture</c>. It does nothing until it is asked, and changes neither flows nor interfaces.</summary>
public sealed class CaptureAgentFeature : AgentFeature
{
    public static IContribution[] ForAgent() => [.. CaptureFeature.ForJournals(), new CaptureAgentFeature()];

    public override void AddHostServices(IServiceCollection services, NodeOptions options) =>
        services.AddSingleton<ICapturingNode, CapturingNode>().AddSingleton<IAdminRoutes, CaptureRoute>();
}
