using System.Diagnostics.CodeAnalysis;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.FlowRecords.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records and serves the evidence that <c>fabric why</c> needs in addition to rules and flow records. Forwarding never depends on it.</summary>
public sealed class DiagnosisAgentFeature : AgentFeature
{
    public static IContribution[] ForAgent() => [.. DiagnosisFeature.ForJournals(), new DiagnosisAgentFeature()];

    public override IEnumerable<OptionSpec> Options => DiagnosisOptions.Specs;

    public override Reservations Reservations => BridgeDropFlows.Reserve(new Reservations("Diagnosis"));

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(DiagnosisOptions.Read(values));

    public override IFlowSource? NewFlowSource(NodeOptions options) => options.FlowRecords is null ? null : new BridgeDropFlows();

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddPart(s => s.Create<EvidenceRecorder>((Func<CancellationToken, Task<FeatureJournalWriter>>)(token => OpenJournalAsync(s, token))))
            .AddSingleton<IFaultLog>(s => s.GetRequiredService<EvidenceRecorder>())
            .AddSingleton<INetworkErrorListener>(s => s.GetRequiredService<EvidenceRecorder>())
            .AddStatus<EvidenceRecorder>().AddPart<ConntrackMonitor>().AddSingleton<IAdminRoutes, EvidenceServer>().AddSingleton<EchoProbes>()
            .AddPart(s => s.Create<PathMonitor>(new PathProbe(s.GetRequiredService<EchoProbes>().ProbeAsync, s.GetRequiredService<TimeProvider>())))
            .AddSingleton<ITrafficListener>(s => s.GetRequiredService<PathMonitor>())
            .AddPart(s => new LagMonitor(s.GetRequiredService<WorkQueues>(), s.GetRequiredService<EvidenceRecorder>().Add))
            .AddPart<RouteConflictMonitor>().AddPart<HostMonitor>().AddSingleton<FirewallTracer>()
            .AddSingleton<IAdminRoutes, CurrentPodRoutes>().AddSingleton<IAdminRoutes, NetworkViewRoute>().AddSingleton<IAdminRoutes, ProbeRoute>();
        AddListener<RouteScanner>(services);
        AddListener<ListenerScanner>(services);
        AddListener<FirewallScanner>(services);
        AddListener<LossMonitor>(services);
        AddListener<BridgeDropMonitor>(services);
        if (options.Kubernetes is null)
            return;
        services.AddSingleton(NewPodTracker).AddSingleton(NewChangeTracker)
            .AddSingleton<IPolicyObjectListener>(s => s.GetRequiredService<ChangeTracker>())
            .AddPart(s => s.Create<ServiceWatcher>(JoinProgress.Of(s.GetRequiredService<ClusterLink>(), s.GetRequiredService<Reconciler>())));
        if (options.FlowRecords is null || options.Get<DiagnosisOptions>()?.ReportsOutages == false)
            return;
        services.AddPart(s => NewOutageReporter(s, options)).AddSingleton<ITrafficListener>(s => s.GetRequiredService<OutageReporter>())
            .AddSingleton<IMetricSource>(s => s.GetRequiredService<OutageReporter>());
    }

    private static OutageReporter NewOutageReporter(IServiceProvider s, NodeOptions options)
    {
        var (state, queues, log) = (s.GetRequiredService<Func<NodeState>>(), s.GetRequiredService<WorkQueues>(), s.GetLogger<OutageReporter>());
        return new OutageReporter(new OutageEvents(s.GetRequiredService<IKubernetesApi>().Background, options.NodeName, queues.Time),
            (question, token) => question.RunAsync(options.AdminSocket, log, token), s.GetRequiredService<KubernetesLink>().Pods.Find,
            () => state().Tunnels.Count + 1, Random.Shared.NextDouble, options.FlowRecords!.ShowsNamespacesInMetrics, queues, log);
    }

    private static void AddListener<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(IServiceCollection services)
        where T : class, IAgentPart, ITrafficListener => services.AddPart<T>().AddSingleton<ITrafficListener>(s => s.GetRequiredService<T>());

    private static ChangeTracker NewChangeTracker(IServiceProvider s)
    {
        // The Pods are followed from the start, and not only once a probe needs them.
        s.GetRequiredService<PodTracker>();
        var (recorder, pods) = (s.GetRequiredService<EvidenceRecorder>(), s.GetRequiredService<KubernetesLink>().Pods);
        var tracker = new ChangeTracker(recorder.Add, ns => pods.All?.Any(pod => pod.Namespace == ns) == true, s.GetRequiredService<TimeProvider>());
        pods.Received += pod => tracker.Received(PodObject.Resource.Kind, pod.Metadata, null);
        pods.Deleted += (ns, name) => tracker.Deleted(PodObject.Resource.Kind, new ObjectKey(ns, name));
        return tracker;
    }

    private static PodTracker NewPodTracker(IServiceProvider s)
    {
        var (recorder, link, time) = (s.GetRequiredService<EvidenceRecorder>(), s.GetRequiredService<KubernetesLink>(), s.GetRequiredService<TimeProvider>());
        var tracker = new PodTracker(recorder.ScheduleWrite, () => link.Pods.All is not null, time);
        link.Pods.Received += tracker.Received;
        link.Pods.Deleted += tracker.Deleted;
        recorder.PodChanges = tracker.Changes;
        link.Events.AttachFailed += new RefusalTracker(recorder.Add, pod => link.Pods.Find(pod.Namespace, pod.Name), time).Refused;
        return tracker;
    }

    private static Task<FeatureJournalWriter> OpenJournalAsync(IServiceProvider s, CancellationToken cancellationToken)
    {
        var options = s.GetRequiredService<NodeOptions>();
        var retention = options.JournalRetention with { SizeBytes = options.JournalRetention.SizeBytes / 10 };
        return FeatureJournalWriter.OpenAsync(EvidenceJournal.Instance, s.GetRequiredService<StateDirectory>(),
            file => FeatureJournalWriter.ReadAsync(EvidenceJournal.Instance, file, options.NodeName, retention, s.GetRequiredService<EntityHost>(),
                s.GetRequiredService<NodeProjection>().Clock, cancellationToken),
            s.GetRequiredService<TimeProvider>(), s.GetLogger<EvidenceRecorder>());
    }
}
