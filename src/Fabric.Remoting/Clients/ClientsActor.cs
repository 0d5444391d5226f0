using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Client;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting;

/// <summary>
/// Runs on each member. Tracks the cluster clients connected to it, and reports them to the members with the control role, one of which runs the singletons.
/// </summary>
/// <remarks>Thousands of clients are spread over all members, so each member has few. Akka's receptionist detects failed clients.</remarks>
internal sealed class ClientsActor : ReceiveActor, IWithTimers
{
    /// <summary>Other agents select the actor by this name.</summary>
    public const string Name = "guests";

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long a member's report is valid. If the member dies, its clients move to other members.</summary>
    private static readonly TimeSpan ReportTtl = TimeSpan.FromSeconds(15);

    /// <summary>Reports that arrive within this delay are merged together, because each merge iterates over all clients.</summary>
    private static readonly TimeSpan MergeDelay = TimeSpan.FromMilliseconds(500);

    private readonly ClientObservations _observations;
    private readonly TimeProvider _time;

    // A client that reconnects has a new actor of the same name, and the old one is reported as unreachable only afterwards.
    private readonly HashSet<IActorRef> _localClients = [];
    private readonly Dictionary<Address, (ConnectedClients Report, long At)> _reports = [];

    public ClientsActor(ClientObservations observations, TimeProvider time)
    {
        (_observations, _time) = (observations, time);
        Receive<ClusterClients>(clients =>
        {
            foreach (var client in clients.ClusterClientsList)
                _localClients.Add(client);
            SendReport();
        });
        Receive<ClusterClientUp>(up =>
        {
            if (_localClients.Add(up.ClusterClient))
                SendReport();
        });
        Receive<ClusterClientUnreachable>(unreachable =>
        {
            if (_localClients.Remove(unreachable.ClusterClient))
                SendReport();
        });
        Receive<ConnectedClients>(report =>
        {
            var before = _reports.GetValueOrDefault(Sender.Path.Address).Report;
            _reports[Sender.Path.Address] = (report, _time.GetTimestamp());
            if (before?.Nodes.SequenceEqual(report.Nodes) != true)
                ScheduleMerge();
        });
        Receive<ReportTick>(_ =>
        {
            if (_localClients.Count > 0)
                SendReport();
            foreach (var expired in _reports.Where(t => _time.GetElapsedTime(t.Value.At) > ReportTtl).Select(t => t.Key).ToList())
            {
                _reports.Remove(expired);
                ScheduleMerge();
            }
        });
        Receive<MergeTick>(_ => _observations.ConnectedNodes = _reports.Values.SelectMany(t => t.Report.Nodes).ToImmutableHashSet(StringComparer.Ordinal));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        var receptionist = ClusterClientReceptionist.Get(Context.System);
        // Clients ask this actor whether they are connected.
        receptionist.RegisterService(Self);
        receptionist.Underlying.Tell(SubscribeClusterClients.Instance);
        Timers.StartPeriodicTimer(nameof(ReportTick), new ReportTick(), ReportInterval);
    }

    protected override void PostStop() => _observations.ConnectedNodes = [];

    private void SendReport()
    {
        var report = new ConnectedClients([.. _localClients.Select(client => client.Path.Name).Distinct()]);
        foreach (var member in AkkaCluster.Get(Context.System).State.Members.Where(m => m.Status == MemberStatus.Up && m.HasRole(MemberRoles.Control)))
            Context.ActorSelection($"{member.Address}/user/{Name}").Tell(report);
    }

    private void ScheduleMerge()
    {
        if (!Timers.IsTimerActive(nameof(MergeTick)))
            Timers.StartSingleTimer(nameof(MergeTick), new MergeTick(), MergeDelay);
    }

    private sealed record ReportTick;

    private sealed record MergeTick;
}
