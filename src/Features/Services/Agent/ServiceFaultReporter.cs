using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Reports the problems of a Service and its EndpointSlices as an Event on the Service.</summary>
/// <remarks>All agents find the same problems, so only the leader reports them. Lives on the event loop.</remarks>
/// <param name="problems">By <c>namespace/name</c>.</param>
/// <param name="isLeader">Whether this agent is the one that reports them.</param>
internal sealed class ServiceFaultReporter(IKubernetesApi api, NodeName node, Func<IReadOnlyDictionary<string, ImmutableArray<ServiceProblem>>> problems,
    Func<bool> isLeader, TimeProvider time, ILogger<ServiceFaultReporter> log)
{
    public const string Reason = "FabricServiceFault";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, string> _reported = new(StringComparer.Ordinal);
    private readonly ApiWriteLoop _writes = new(PollInterval, time, log);

    /// <summary>Reports problems until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        _writes.RunAsync(async () => !isLeader() || await TryReportAsync(cancellationToken), cancellationToken);

    private async Task<bool> TryReportAsync(CancellationToken cancellationToken)
    {
        var all = problems();
        foreach (var resolved in _reported.Keys.Where(service => !all.ContainsKey(service)).ToList())
            _reported.Remove(resolved);
        foreach (var (service, found) in all.ToList())
        {
            var text = string.Join("; ", found);
            if (_reported.GetValueOrDefault(service) == text)
                continue;
            try
            {
                var (ns, name) = (service[..service.IndexOf('/')], service[(service.IndexOf('/') + 1)..]);
                var serviceObject = await api.GetAsync(ServiceObject.Resource, ns, name, cancellationToken);
                var kind = ServiceObject.Resource;
                await WarningEvents.WriteAsync(
                    api, node, new InvolvedObject(kind.ApiVersion, kind.Kind, name, ns, serviceObject.Metadata.Uid),
                    Reason, text, time.GetUtcNow(), cancellationToken);
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
            {
                // EndpointSlices may exist without their Service, and then there is no object for the Event.
            }
            catch (KubernetesException e)
            {
                _writes.Failed($"the Event about errors of Service {service} could not be written, and is tried again", e);
                return false;
            }
            _reported[service] = text;
            _writes.Succeeded();
        }
        return true;
    }
}
