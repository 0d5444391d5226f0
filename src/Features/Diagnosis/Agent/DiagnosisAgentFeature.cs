using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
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

    public override void AddHostServices(IServiceCollection services, NodeOptions options)
    {
        services.AddPart(s => s.Create<EvidenceRecorder>((Func<CancellationToken, Task<FeatureJournalWriter>>)(token => OpenJournalAsync(s, token))))
            .AddSingleton<IFaultLog>(s => s.GetRequiredService<EvidenceRecorder>())
            .AddSingleton<INetworkErrorListener>(s => s.GetRequiredService<EvidenceRecorder>())
            .AddStatus<EvidenceRecorder>().AddPart<ConntrackMonitor>().AddSingleton<IAdminRoutes, EvidenceServer>().AddSingleton<EchoProbes>()
            .AddPart(s => s.Create<PathMonitor>(new PathProbe(s.GetRequiredService<EchoProbes>().ProbeAsync, s.GetRequiredService<TimeProvider>())))
            .AddSingleton<ITrafficListener>(s => s.GetRequiredService<PathMonitor>())
            .AddPart(s => new LagMonitor(s.GetRequiredService<WorkQueues>(), s.GetRequiredService<EvidenceRecorder>().Add))
            .AddPart<RouteConflictMonitor>()
            .AddPart<RouteScanner>().AddSingleton<ITrafficListener>(s => s.GetRequiredService<RouteScanner>())
            .AddPart<ListenerScanner>().AddSingleton<ITrafficListener>(s => s.GetRequiredService<ListenerScanner>());
        if (options.Kubernetes is null)
            return;
        services.AddSingleton(NewChangeTracker).AddSingleton<IPolicyObjectListener>(s => s.GetRequiredService<ChangeTracker>())
            .AddPart(s => s.Create<ServiceWatcher>(JoinProgress.Of(s.GetRequiredService<ClusterLink>(), s.GetRequiredService<Reconciler>())));
    }

    private static ChangeTracker NewChangeTracker(IServiceProvider s)
    {
        var (recorder, pods) = (s.GetRequiredService<EvidenceRecorder>(), s.GetRequiredService<KubernetesLink>().Pods);
        var tracker = new ChangeTracker(recorder.Add, ns => pods.All?.Any(pod => pod.Namespace == ns) == true, s.GetRequiredService<TimeProvider>());
        pods.Received += pod => tracker.Received(PodObject.Resource.Kind, pod.Metadata, null);
        pods.Deleted += (ns, name) => tracker.Deleted(PodObject.Resource.Kind, new ObjectKey(ns, name));
        var statuses = new PodTracker(recorder.ScheduleWrite, () => pods.All is not null, s.GetRequiredService<TimeProvider>());
        pods.Received += statuses.Received;
        pods.Deleted += statuses.Deleted;
        recorder.PodChanges = statuses.Changes;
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
