using Akka.Actor;
using Akka.Cluster;
using Fabric.Lab;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>One agent of a test's cluster, with its own way to the others and to the store.</summary>
internal sealed class TestAgent : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TestNetwork _network;
    private readonly Task _running;
    private int _port;

    private TestAgent(AgentClusterOptions options, TestNetwork network, TestStore store, AgentCertificates certificates, Action<string> report)
    {
        (_network, Store, Certificates, _port, Node) = (network, store, certificates, options.EndPoint.Port, options.Node);
        Cluster = new AgentCluster(options, store, certificates, TimeProvider.System, new CallbackLogger(text => report($"{options.Node}: {text}")))
        {
            Dial = (to, cancellationToken) => network.DialAsync(Port, to, cancellationToken),
        };
        _running = Task.Run(() => Cluster.RunAsync(_stop.Token));
    }

    public string Node { get; }

    public AgentCluster Cluster { get; }

    public TestStore Store { get; }

    public AgentCertificates Certificates { get; }

    /// <summary>0 until the first system has started.</summary>
    public int Port
    {
        get
        {
            if (Cluster.Status.System is { } system)
                _port = AkkaCluster.Get(system).SelfAddress.Port!.Value;
            return _port;
        }
    }

    /// <summary>The members that Akka knows here if all of them are up and reached; else none.</summary>
    public string[] Members
    {
        get
        {
            if (Cluster.Status is not { IsUp: true, System: { } system })
                return [];
            var state = AkkaCluster.Get(system).State;
            return state.Unreachable.Count > 0 || state.Members.Any(m => m.Status != MemberStatus.Up)
                ? []
                : [.. state.Members.Select(m => m.UniqueAddress.ToString()).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>How Akka sees the cluster from here, for a failed test to print.</summary>
    public string View => Cluster.Status.System is { } system
        ? $"{string.Join(", ", AkkaCluster.Get(system).State.Members)}; unreachable: {string.Join(", ", AkkaCluster.Get(system).State.Unreachable)}"
        : "no system";

    public static async Task<TestAgent> StartAsync(
        AgentClusterOptions options, TestNetwork network, TestStore store, Action<string> report, TimeProvider? time = null) =>
        new(options, network, store, await TestPeer.CertificatesAsync(store, time, options.Node), report);

    /// <summary>As SIGKILL does: it says nothing to anybody any more.</summary>
    public void Kill()
    {
        Store.IsAway = true;
        _network.Drop(Port);
        (Cluster.Status.System as ExtendedActorSystem)?.Abort();
        _stop.Cancel();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }
}
