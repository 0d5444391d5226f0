using Fabric.Agent.Base;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>On the leader, deletes the history server's APIService if it stays unavailable. The server registers it again when it is back.</summary>
/// <remarks>Kubernetes deletes no namespace while any APIService is unavailable, and a server whose node has died can't withdraw its own.</remarks>
internal sealed class ApiServiceGuard(Func<bool> isLeader, IKubernetesApi api, TimeProvider time, ILogger<ApiServiceGuard> log) : IAgentPart
{
    /// <summary>The number of failed checks before the deletion. It gives a new server time to become ready.</summary>
    private const int MaxFailedChecks = 3;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(10);

    private int _failedChecks;
    private string? _fault;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(s_interval, time, cancellationToken);
            try
            {
                await CheckAsync(cancellationToken);
            }
            catch (KubernetesException e)
            {
                if (!e.IsTransient && _fault != e.Message)
                    log.LogWarning("the history server's APIService can't be checked, and may block the deletion of namespaces: {Reason}", e.Message);
                _fault = e.Message;
            }
        }
    }

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        var service = isLeader() ? await ApiServiceObject.FindAsync(api, cancellationToken) : null;
        _failedChecks = service is { Available.Status: "False" } ? _failedChecks + 1 : 0;
        if (_failedChecks < MaxFailedChecks)
            return;
        await api.DeleteAsync(ApiServiceObject.Resource, null, HistoryApi.ServiceName, new DeletePreconditions(service!.Metadata.Uid), cancellationToken);
        _failedChecks = 0;
        log.LogWarning("deleted the unavailable APIService {ApiService}; check the history server: {Reason}",
            HistoryApi.ServiceName, service.Available!.Message);
    }
}
