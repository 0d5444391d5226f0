using System.Net;
using Akka.Actor;
using Akka.Hosting;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Starts an agent's successive actor systems, and holds the state that outlives them.</summary>
internal sealed class ClusterContext(AgentClusterOptions options, IClusterStore store, AgentCertificates certificates, TimeProvider time, ILogger log)
{
    private IPEndPoint _endPoint = options.EndPoint;
    private volatile AgentClusterStatus _status = new(null, null, 0, []);

    public AgentClusterOptions Options => options;

    public IClusterStore Store => store;

    public TimeProvider Time => time;

    public ILogger Log => log;

    public MemberSlotSelector Slots { get; } = new(options.MemberSlots, options.ControlSlots);

    /// <summary>What this agent stores in its member slot (its lease to join the Akka cluster) while it has no actor system.</summary>
    public SlotRecord IdleSlotRecord { get; } = new(options.Node, Guid.NewGuid().ToString("N"));

    public MemberObservations Observations { get; } = new(time);

    public ContactSelector Contacts { get; } = new(options.Node);

    public TransportCounters Counters { get; } = new();

    public Dial? Dial { get; set; }

    public AgentClusterStatus Status => _status;

    /// <summary>Why the actor system does not start, or null.</summary>
    public string? StartFault { get; set => SetFault(ref field, value); }

    /// <summary>Why the member slots can't be read or written, or null.</summary>
    public string? StoreFault { get; set => SetFault(ref field, value); }

    public void Publish(AgentClusterStatus status)
    {
        var before = _status;
        _status = status;
        if (!before.IsSame(status))
            Observations.Changed.Raise();
    }

    /// <returns>This agent's previous slot or a free one, not yet written; null if all are taken.</returns>
    public MemberSlotLease? ChooseSlot(ClusterSnapshot snapshot) => Slots.Choose(snapshot, options.Node) is var (number, version)
        ? new MemberSlotLease(store, number, version, IdleSlotRecord, options.LeaseDuration, time)
        : null;

    /// <summary>Keeps an actor system that has not joined the cluster connected to a member, until cancelled.</summary>
    public Task ConnectAsClientAsync(ActorSystem system, CancellationToken cancellationToken) =>
        new ClientConnection(system, options.Node, Observations.Clients, time).RunAsync(Contacts, cancellationToken);

    /// <summary>Starts the receptionist. A system that has not joined must have none, or its own client might connect to it.</summary>
    public void ServeClients(ActorSystem system)
    {
        var clients = Observations.Clients;
        system.ActorOf(Props.Create(() => new ClientsActor(clients, time)), ClientsActor.Name);
    }

    /// <param name="slot">The number of the agent's membership lease; null for a cluster client.</param>
    /// <exception cref="InvalidOperationException">The system does not start.</exception>
    public async Task<ClusterSystem> StartSystemAsync(int? slot, CancellationToken cancellationToken)
    {
        var setup = new TlsTransportSetup(_endPoint, certificates, options.Limits, Counters, Dial) { Log = options.ConnectionLog };
        var roles = MemberRoles.Of(options.Node, slot, slot is { } number && Slots.IsControl(number), options.Format);
        var observations = Observations;
        var withActors = options.System with
        {
            MaxMembers = options.MemberSlots,
            Configure = builder =>
            {
                builder.WithActors((system, _) =>
                {
                    system.ActorOf(Props.Create(() => new MembersActor(observations)), "members");
                    if (options.System.RequestHandler is { } handler)
                        system.ActorOf(Props.Create(() => new RequestsActor(handler)), RequestsActor.Name);
                });
                options.System.Configure(builder);
            },
        };
        var system = await ClusterSystem.StartAsync(withActors, setup, roles, cancellationToken);
        _endPoint = new IPEndPoint(_endPoint.Address, system.Cluster.SelfAddress.Port!.Value);
        StartFault = null;
        return system;
    }

    private void SetFault(ref string? current, string? fault)
    {
        if (Interlocked.Exchange(ref current, fault) is not null || fault is null)
            return;
        log.LogWarning("remoting: this agent's membership in the Akka cluster can't be updated, retrying: {Reason}", fault);
        Observations.Changed.Raise();
    }
}
