using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Reports the problems of a Service and its EndpointSlices as an Event on the Service.</summary>
/// <remarks>All agents find the same problems, so only the leader reports them. Lives on the event loop.</remarks>
internal sealed class ServiceFaultReporter
{
    public const string Reason = "FabricServiceFault";

    private readonly NodeName _node;
    private readonly TimeProvider _time;
    private readonly LeaderReports _reports;

    /// <param name="problems">By <c>namespace/name</c>.</param>
    /// <param name="isLeader">Whether this agent is the one that reports them.</param>
    public ServiceFaultReporter(IKubernetesApi api, NodeName node, Func<IReadOnlyDictionary<string, ImmutableArray<ServiceProblem>>> problems,
        Func<bool> isLeader, WorkQueues queues, ILogger<ServiceFaultReporter> log)
    {
        (_node, _time) = (node, queues.Time);
        _reports = new(api, isLeader, () => problems().Select(service => Report(service.Key, string.Join("; ", service.Value))), queues,
            "the Event about errors of a Service could not be written, and is tried again", log);
    }

    /// <summary>To be called when the problems may have changed.</summary>
    public void Wake() => _reports.Wake();

    /// <summary>Reports problems until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _reports.RunAsync(cancellationToken);

    private ObjectWrite Report(string service, string text)
    {
        var (kind, ns, name) = (ServiceObject.Resource, service[..service.IndexOf('/')], service[(service.IndexOf('/') + 1)..]);
        return new ObjectWrite(kind.Kind, new ObjectKey(ns, name), null, text, async (api, token) =>
        {
            try
            {
                var involved = new InvolvedObject(kind.ApiVersion, kind.Kind, name, ns, (await api.GetAsync(kind, ns, name, token)).Metadata.Uid);
                await WarningEvents.WriteAsync(api, _node, involved, Reason, text, _time.GetUtcNow(), token);
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
            {
                // EndpointSlices may exist without their Service, and then there is no object for the Event.
            }
        });
    }
}
