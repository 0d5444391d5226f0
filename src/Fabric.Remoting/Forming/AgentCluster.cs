using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Fabric.Actors;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Keeps this agent in the agents' Akka cluster: as a member, or as a client if all member slots (leases that limit its size) are taken.</summary>
/// <remarks>
/// <para>
/// Agents discover each other through the cluster store, and choose the founder there by compare-and-set. Akka detects failures and resolves
/// partitions. Two clusters can exist for a moment, such as after a founder was paused, and users of the cluster must tolerate that.
/// </para>
/// <para>While the store is unavailable, the cluster keeps running, but no agent joins or founds one.</para>
/// </remarks>
/// <param name="certificates">The caller must also run <see cref="AgentCertificates.RunAsync"/>.</param>
public sealed class AgentCluster(AgentClusterOptions options, IClusterStore store, AgentCertificates certificates, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan StartRetryDelay = TimeSpan.FromSeconds(1);

    private readonly ClusterContext _context = new(options, store, certificates, time, log);

    public AgentClusterStatus Status => _context.Status;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Members"/> has changed, or a <see cref="JoinFault"/> has begun.</summary>
    public ChangeSignal StatusChanged => _context.Observations.Changed;

    /// <summary>The members in this agent's gossip, sorted by name; empty if it has not joined.</summary>
    public ImmutableArray<AgentObservation> Members => _context.Observations.Members;

    /// <summary>The nodes of the reachable members and of their clients; null if this agent is not a member.</summary>
    public IReadOnlySet<string>? ReachableNodes => Status.IsUp
        ? _context.Observations.Clients.ConnectedNodes.Union(Members.Where(m => m.IsReachable).Select(m => m.Node))
        : null;

    /// <summary>The nodes that may run the cluster's singletons, in order of preference; empty while none is known.</summary>
    /// <remarks>A member excludes unreachable members before they are downed. A client reads the candidates from the store.</remarks>
    public ImmutableArray<string> LeaderCandidates => Status.IsUp ? _context.Observations.LeaderCandidates : Status.ControlNodes;

    /// <summary>Whether this agent is a connected client, or a member that no other reports as unreachable and that reaches a majority.</summary>
    public bool IsReachable => IsConnectedClient || Status.IsUp
        && Members.Any(m => m.Node == options.Node && m.IsReachable) && Members.Count(m => !m.IsUnreachableFrom(options.Node)) * 2 > Members.Length;

    /// <summary>Selects the member that serves this agent while it is a client.</summary>
    public ContactSelector Contacts => _context.Contacts;

    /// <summary>Whether this agent is a client that is connected to a member.</summary>
    public bool IsConnectedClient => _context.Observations.Clients.IsConnected;

    /// <summary>What keeps this agent from joining, apart from the network: the store, or the start of its actor system. Null if nothing does.</summary>
    public string? JoinFault => _context.StartFault ?? _context.StoreFault;

    /// <inheritdoc cref="AgentCertificates.Fault"/>
    public string? CertificateFault => certificates.Fault;

    public TransportCounters Counters => _context.Counters;

    /// <summary>Opens connections to other agents. Tests replace it to simulate partitions.</summary>
    internal Dial? Dial
    {
        get => _context.Dial;
        init => _context.Dial = value;
    }

    /// <summary>The address for requests (<see cref="RemoteRequest"/>) to the agent that listens at an endpoint.</summary>
    public static Address AddressOf(IPEndPoint endPoint) => TlsTransport.AddressOf($"akka.{TlsTransport.Scheme}", ClusterSystem.Name, endPoint);

    /// <summary>Runs until cancelled. Then it leaves the cluster gracefully, and returns.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var (member, client) = (new MemberMode(_context), new ClientMode(_context));
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await member.RunAsync(cancellationToken);
                await client.RunAsync(cancellationToken);
            }
            catch (InvalidOperationException e)
            {
                _context.StartFault = e.Message;
                await NoThrow.Delay(StartRetryDelay, _context.Time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
