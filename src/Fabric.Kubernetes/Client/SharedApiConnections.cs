namespace Fabric.Kubernetes;

/// <summary>Lets the clients of one process share credentials, the choice of server and the backoff. Each keeps its own rate limit.</summary>
/// <remarks>Thread-safe. A connection is closed with its last client.</remarks>
public sealed class SharedApiConnections
{
    private readonly Lock _gate = new();
    private readonly List<(KubernetesApi Client, KubernetesTarget Target, ApiConnection Connection)> _clients = [];

    internal ApiConnection Acquire(KubernetesApi client, KubernetesTarget target, TimeProvider time, Func<double> jitter)
    {
        lock (_gate)
        {
            var connection = _clients.Find(entry => (entry.Target.Kubeconfig, entry.Target.Context) == (target.Kubeconfig, target.Context)).Connection
                ?? new ApiConnection(target, time, jitter);
            _clients.Add((client, target, connection));
            return connection;
        }
    }

    internal void Release(KubernetesApi client, ApiConnection connection)
    {
        lock (_gate)
        {
            if (_clients.RemoveAll(entry => entry.Client == client) > 0 && !_clients.Exists(entry => entry.Connection == connection))
                connection.Dispose();
        }
    }
}
