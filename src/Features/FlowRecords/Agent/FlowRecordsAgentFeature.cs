using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Fabric.Policy.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.FlowRecords.Agent;

/// <summary>Sums conntrack events and dropped packets into flow records, and stores and exports them.</summary>
public sealed class FlowRecordsAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => FlowRecordOptions.Specs;

    public override Reservations Reservations => new Reservations("FlowRecords").FlowRecordPriorities();

    public static IContribution[] ForAgent() => [.. FlowRecordsFeature.ForJournals(), new FlowRecordsAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values)
    {
        var records = FlowRecordOptions.Read(values);
        return options.With(records).With(options.Policy with { CopiesAllDrops = records.IsOn });
    }

    public override IFlowSource? NewFlowSource(NodeOptions options) => options.FlowRecords is null ? null : new IcmpErrorFlows();

    public override HostSetupFactory NewHostSetup(NodeOptions options) => _ => new TrafficHostSetup(options.FlowRecords is not null);

    public override void AddHostServices(IServiceCollection services, NodeOptions options) => services.AddFlowRecords(options);
}
