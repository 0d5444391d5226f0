using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.FlowRecords.Agent;

internal static class FlowRecordParts
{
    /// <summary>Adds flow records, their export and their metrics, if the options enable them.</summary>
    public static IServiceCollection AddFlowRecords(this IServiceCollection services, NodeOptions options)
    {
        services.AddSingleton<IAdminRoutes, TrafficRoutes>().AddSingleton<ProbeTraffic>();
        if (options.FlowRecords is not { } records)
            return services;
        if (options.Kubernetes is not null)
            services.AddPart<ServiceNames>();
        if (options.MetricsAddress is not null)
        {
            services.AddSingleton(s => new TrafficMetrics(s.GetRequiredService<NodeMetrics>(), records.ShowsNamespacesInMetrics))
                .AddSingleton<ITrafficListener>(s => s.GetRequiredService<TrafficMetrics>())
                .AddSingleton<INetworkErrorListener>(s => s.GetRequiredService<TrafficMetrics>())
                .AddSingleton<IMetricSource>(s => s.GetRequiredService<TrafficMetrics>());
        }
        if (!records.Exports.IsEmpty)
            services.AddExports(options.NodeName, records);
        return services.AddSingleton<FlowNamer>().AddPart(s => s.Create<TrafficRecorder>(SnapshotOf(s))).AddStatus<TrafficRecorder>()
            .AddSingleton<ITrafficFile>(s => s.GetRequiredService<TrafficRecorder>())
            .AddSingleton<IConnectionRecords>(s => s.GetRequiredService<TrafficRecorder>());
    }

    private static void AddExports(this IServiceCollection services, NodeName node, FlowRecordOptions records) => services
        .AddPart(s => new FlowExports(
        [
            .. from target in records.Exports
               let time = s.GetRequiredService<TimeProvider>()
               select new ExportQueue(target, SinkOf(target, node, time), time, s.GetLogger<ExportQueue>()),
        ]))
        .AddStatus<FlowExports>().AddSingleton<ITrafficListener>(s => s.GetRequiredService<FlowExports>())
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<FlowExports>());

    private static IFlowSink SinkOf(FlowExportTarget target, NodeName node, TimeProvider time) => target.Format switch
    {
        FlowExportFormat.JsonLines => new JsonLinesSink(target.Url.LocalPath),
        FlowExportFormat.Ipfix => new IpfixSink(target.Url.IdnHost, target.Url.Port, node),
        FlowExportFormat.Otlp => new OtlpSink(target.Url, node, time),
    };

    private static Func<NodeSnapshot> SnapshotOf(IServiceProvider services)
    {
        var (state, pods, policies) =
            (services.GetRequiredService<Func<NodeState>>(), services.GetRequiredService<PodDirectory>(), services.GetService<IPolicyView>());
        var dns = services.GetService<DnsRecorder>();
        return () => new NodeSnapshot(state(), pods.Read(), policies?.GetAuditedPolicies() ?? AuditedPolicies.None)
        {
            PolicyPods = [.. policies?.Pods ?? []],
            Dns = dns?.State ?? DnsState.Empty,
        };
    }
}
