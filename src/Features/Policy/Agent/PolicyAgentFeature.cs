using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Policy.Agent;

/// <summary>Registers network policies in the agent. It is also needed with policies off, to remove the rules that a previous agent enforced.</summary>
public sealed class PolicyAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => PolicyOptions.Specs;

    public override CauseRule Causes => PolicyFlowSource.Causes;

    public override Reservations Reservations => new Reservations("Policy")
        .CookieKinds(PolicyFeature.FlowKind)
        .Tables(new PolicyLayout().Tables)
        .PolicyPriorities()
        .Range(NumberKind.Meter, DropShares.FirstMeter, DropShares.LastMeter)
        .Bits(PolicyLayout.IngressRound, PolicyLayout.EgressRound, PolicyLayout.SourceIsNode, PolicyLayout.TargetIsNode)
        .Bits(PolicyLayout.ExceptionMarks, PolicyLayout.HasIngressMarks, PolicyLayout.HasEgressMarks, PolicyLayout.ExceptionScope);

    public static IContribution[] ForAgent() => [.. PolicyFeature.ForJournals(), new PolicyAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(PolicyOptions.Read(values));

    public override IFlowSource NewFlowSource(NodeOptions options) => new PolicyFlowSource(options.Policy.DropCopies);

    public override void AddServices(IServiceCollection services, NodeOptions options) =>
        _ = Enforces(options) ? services.AddPolicies() : services.AddPolicyCleanup();

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddPart<ListeningPortWatch>().AddPodNames();
        if (Enforces(options))
            services.AddSingleton<IPolicyView>(s => s.GetRequiredService<PolicyFollower>()).AddPart<HostTranslationScanner>();
        if (Enforces(options) && options.Policy.LoggedDrops != LoggedDrops.Off)
            services.AddDropLog();
    }

    public static bool Enforces(NodeOptions options) => options is { Kubernetes: not null, Policy.IsEnabled: true };
}
