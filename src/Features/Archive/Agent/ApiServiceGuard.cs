using Fabric.Actors;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>On the leader, deletes the history server's APIService if it stays unavailable. The server registers it again when it is back.</summary>
/// <remarks>Kubernetes deletes no namespace while any APIService is unavailable, and a server whose node has died can't withdraw its own.</remarks>
internal sealed class ApiServiceGuard(IKubernetesApi api, WorkQueues queues, ILogger<ApiServiceGuard> log)
{
    /// <summary>The number of failed checks before the deletion. It gives a new server time to become ready.</summary>
    private const int MaxFailedChecks = 3;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(10);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("api-service")
    {
        Problem = "the history server's APIService can't be checked, and may block the deletion of namespaces", MinBackoff = s_interval,
    }, log);

    private int _failedChecks;

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(async token =>
    {
        try
        {
            await CheckAsync(token);
            return WorkResult.RequeueAfter(s_interval);
        }
        catch (KubernetesException e)
        {
            // An outage of the API server is reported elsewhere.
            return e.IsTransient ? WorkResult.RequeueAfter(s_interval) : e.ToWorkResult();
        }
    }, cancellationToken);

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        var service = await ApiServiceObject.FindAsync(api, cancellationToken);
        _failedChecks = service is { Available.Status: "False" } ? _failedChecks + 1 : 0;
        if (_failedChecks < MaxFailedChecks)
            return;
        await api.DeleteAsync(ApiServiceObject.Resource, null, HistoryApi.ServiceName, new DeletePreconditions(service!.Metadata.Uid), cancellationToken);
        _failedChecks = 0;
        log.LogWarning("deleted the unavailable APIService {ApiService}; check the history server: {Reason}",
            HistoryApi.ServiceName, service.Available!.Message);
    }
}
