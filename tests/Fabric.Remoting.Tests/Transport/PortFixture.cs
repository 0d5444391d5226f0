using Akka.Actor;
using Fabric.Contracts;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting.Tests;

/// <summary>An agent's system with an open port, and another agent that talks with it.</summary>
public sealed class PortFixture : IAsyncLifetime
{
    internal static readonly TransportLimits Limits = new()
    {
        MaxFrameBytes = 1 << 18,
        MaxHandshakesPerAddress = 4,
        FrameTimeout = TimeSpan.FromSeconds(5),
    };

    private readonly MemoryClusterStore _store = new();
    private ClusterSystem _system = null!;
    private ClusterSystem _other = null!;

    internal AgentCertificates Certificates { get; private set; } = null!;

    /// <summary>The port's.</summary>
    internal TransportCounters Counters { get; private set; } = null!;

    /// <summary>The other agent's.</summary>
    internal TransportCounters OtherCounters { get; private set; } = null!;

    internal Address Address => AkkaCluster.Get(_system.System).SelfAddress;

    internal int Port => Address.Port!.Value;

    internal ActorSystem Other => _other.System;

    public async Task InitializeAsync()
    {
        Certificates = await TestPeer.CertificatesAsync(_store);
        (_system, Counters) = await StartAsync(Certificates);
        (_other, OtherCounters) = await StartAsync(await TestPeer.CertificatesAsync(_store, node: "node-2"));
    }

    public async Task DisposeAsync()
    {
        await _other.DisposeAsync();
        await _system.DisposeAsync();
    }

    internal static async Task<(ClusterSystem System, TransportCounters Counters)> StartAsync(
        AgentCertificates certificates, ClusterSystemOptions? options = null)
    {
        var setup = TestPeer.Setup(certificates, Limits);
        return (await ClusterSystem.StartAsync(options ?? Echo.Options, setup, [], CancellationToken.None), setup.Counters);
    }

    /// <summary>What became of the port must not concern the agents of the cluster.</summary>
    internal async Task AssertServesAsync()
    {
        Assert.False(_system.System.WhenTerminated.IsCompleted);
        Assert.False(_other.System.WhenTerminated.IsCompleted);
        Assert.Equal("still here", await AskAsync(Echo.Path, "still here"));
    }

    internal Task<string> AskAsync(string path, string text) =>
        Other.ActorSelection($"{Address}{path}").Ask<string>(text, Wait.Deadline);
}
