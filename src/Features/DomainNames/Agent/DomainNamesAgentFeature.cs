using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds failed lookups, and intercepts DNS answers for rules with domain names. Interception opens nothing until a pod needs it.</summary>
public sealed class DomainNamesAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => DnsOptions.Specs;

    public override Reservations Reservations => new Reservations("DomainNames")
        .CookieKinds(DomainNamesFeature.FlowKind)
        .Tables(new DnsLayout().Tables)
        .DnsPriorities()
        .Bits(DnsLayout.IsHeld, DnsLayout.IsResent)
        .Range(NumberKind.Meter, DnsFlows.FirstMeter, LookupCopyFlows.LastMeter)
        .Range(NumberKind.Meter, DnsFlows.FirstThrottleMeter, DnsFlows.LastThrottleMeter);

    public static IContribution[] ForAgent() => [.. DomainNamesFeature.ForJournals(), new DomainNamesAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(DnsOptions.Read(values));

    public override void CheckOptions(NodeOptions options, OptionValues values)
    {
        if (options is { Kubernetes: null, Dns: { RecordsAll: true, Resolvers.IsEmpty: true } })
            values.Fail("dns-records", "without Kubernetes the DNS resolvers can't be discovered; set --dns-resolvers");
    }

    public override IFlowSource NewFlowSource(NodeOptions options) => new DnsFlowSource(options.Dns.RecordsAll, options.Dns.RecordsFailures);

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddSingleton(s => new LookupFailures(new PodNamespaces(s.GetRequiredService<Func<NodeState>>())));
        if (options.Dns.RecordsFailures)
            services.AddPart(s => s.Create<LookupCopyReader>(options.OvsRunDir));
        AddInterception(services, options);
    }

    private static void AddInterception(IServiceCollection services, NodeOptions options) => services
        .AddPart(s => s.Create<TrustedResolvers>(options.Dns, (Func<IEnumerable<IpAddress>>)TrustedResolvers.ReadNodeLocalDnsAddresses))
        .AddSingleton(s => new DnsRecorder(token => OpenJournalAsync(s, token), s.GetRequiredService<WorkQueues>(), s.GetLogger<DnsRecorder>()))
        .AddSingleton(s => new AnswerLearner(options.Dns, s.GetRequiredService<DnsRecorder>(), s.GetRequiredService<TrustedResolvers>().Contains)
        {
            Failures = options.Dns.RecordsFailures ? s.GetRequiredService<LookupFailures>() : null,
        })
        .AddSingleton(s => s.Create<ConnectionScanner>((ConnectionLister)new OpenConnections(options.DatapathType, options.OvsRunDir).ListAsync))
        .AddPart(s =>
        {
            var (ovs, time) = (s.GetRequiredService<OvsSwitch>(), s.GetRequiredService<TimeProvider>());
            var interceptor = s.Create<DnsInterceptor>(options.Dns,
                (DnsConnector)((bridge, received, token) => OvsDnsChannel.ConnectAsync(options.OvsRunDir, bridge, received, ovs.SchedulePurge, time, token)));
            var reconciler = s.GetRequiredService<Reconciler>();
            reconciler.Reconciled += () => interceptor.OnReconciled(reconciler.ReconciledOrdering);
            var plan = s.GetRequiredService<FlowPlan>();
            interceptor.HasMeters = () => plan.HasMeters;
            plan.Sources.OfType<DnsFlowSource>().Single().FlowsDumped += interceptor.OnFlowsDumped;
            interceptor.Delivered = s.GetService<NodeMetrics>() is { } metrics ? DnsMetrics.HoldObserver(metrics) : null;
            return interceptor;
        })
        .AddSingleton<IAddStep>(s => s.GetRequiredService<DnsInterceptor>())
        .AddSingleton<DnsStatus>().AddStatus<DnsStatus>()
        .AddSingleton<IMetricSource, DnsMetrics>()
        .AddSingleton<IAdminRoutes, DnsRoutes>();

    private static Task<FeatureJournalWriter> OpenJournalAsync(IServiceProvider s, CancellationToken cancellationToken)
    {
        var options = s.GetRequiredService<NodeOptions>();
        return FeatureJournalWriter.OpenAsync(DnsHistory.Instance, s.GetRequiredService<StateDirectory>(),
            file => FeatureJournalWriter.ReadAsync(DnsHistory.Instance, file, options.NodeName, options.Dns.Retention, s.GetRequiredService<EntityHost>(),
                s.GetRequiredService<NodeProjection>().Clock, cancellationToken),
            s.GetRequiredService<TimeProvider>(), s.GetLogger<DnsRecorder>());
    }
}
