using System.CommandLine;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.WhatIf.Agent;

/// <summary>Evaluates changes against the flow records before they are applied. It does nothing until it is asked.</summary>
public sealed class WhatIfAgentFeature : AgentFeature
{
    public static IContribution[] ForAgent() => [new WhatIfAgentFeature()];

    public override IEnumerable<Command> NewCommands(TimeProvider time) => [UpgradeReviewCommand.Create()];

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddSingleton<IAdminRoutes>(s =>
            new WhatIfRoutes(s.GetRequiredService<TimeProvider>(), s.GetService<IChangeEvaluator>()) { Collector = s.GetService<RecordCollector>() });
        if (!PolicyAgentFeature.Enforces(options))
            return;
        services.AddSingleton<RecordCollector>().AddSingleton<IChangeEvaluator>(s => new ChangeEvaluator(
            s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<RecordCollector>(), s.GetRequiredService<TimeProvider>()));
    }
}
