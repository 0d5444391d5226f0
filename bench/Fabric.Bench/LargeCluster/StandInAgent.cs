using System.Net;
using Akka.Actor;
using Fabric.Cluster;
using Fabric.Remoting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Bench;

/// <summary>An agent's part in the Akka cluster, without a node: the real code, with its own connections to the API server and the other agents.</summary>
internal sealed class StandInAgent : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Kubernetes.KubernetesApi _api;
    private readonly List<Task> _running = [];

    private StandInAgent(ClusterStoreUri.Kubernetes store) =>
        (Store, _api) = (store.Open(StandIns.ClusterName, TimeProvider.System), Kubernetes.KubernetesApi.Open(store.Target, TimeProvider.System));

    public IClusterStore Store { get; }

    public AgentCluster Cluster { get; private set; } = null!;

    /// <param name="leader">The leader's address. A member passes its clients' requests on to it.</param>
    public static async Task<StandInAgent> StartAsync(string node, IPAddress address, ClusterStoreUri.Kubernetes store, Func<Address?> leader)
    {
        var agent = new StandInAgent(store);
        var certificates = await AgentCertificates.OpenAsync(new AuthoritySecret(agent._api, store.Target.Namespace), node, address, new CertificateTimings(),
            TimeProvider.System, NullLogger.Instance, agent._stop.Token);
        var options = new AgentClusterOptions(node, new IPEndPoint(address, 0))
        {
            System = new ClusterSystemOptions { RequestHandler = new Relay(agent, leader) },
            // A stand-in can't lead. With an older format it comes after the real agents, also after those that have restarted.
            Format = 1,
            // All stand-ins have one address.
            Limits = new TransportLimits { MaxHandshakesPerAddress = 256 },
        };
        agent.Cluster = new AgentCluster(options, agent.Store, certificates, TimeProvider.System, NullLogger.Instance);
        agent.Run(agent.Cluster.RunAsync);
        return agent;
    }

    /// <summary>Runs work until this agent ends.</summary>
    public void Run(Func<CancellationToken, Task> work) => _running.Add(Task.Run(() => work(_stop.Token)));

    public async ValueTask DisposeAsync()
    {
        var system = Cluster.Status.System as ExtendedActorSystem;
        await _stop.CancelAsync();
        system?.Abort();
        await Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var failed in _running.Where(task => task.IsFaulted))
            Results.Progress($"  a stand-in has failed: {failed.Exception!.InnerException}");
        await Store.DisposeAsync();
        _api.Dispose();
        _stop.Dispose();
    }

    private sealed class Relay(StandInAgent agent, Func<Address?> leader) : IRemoteRequestHandler
    {
        public bool IsSubscription(string request) => true;

        public Task HandleAsync(string request, Action<int> setStatus, Stream response, CancellationToken cancellationToken) =>
            RemoteRequest.SendAsync(agent.Cluster.Status.System!, leader()!, $"{request}&for=all", setStatus, response, cancellationToken);
    }
}
