using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// Detects when a node can't announce its virtual IPs: another node whose host stops responding, or this node if its Open vSwitch is down or it is cut
/// off from the others.
/// </summary>
/// <remarks>
/// A dead agent does not mean a dead node: the host still responds, and keeps its addresses for a while. The leader takes longer to notice a failure, and may
/// have run on the failed host. Lives on the event loop.
/// </remarks>
/// <param name="ovsDowntime">How long Open vSwitch has been unavailable; null while it is connected.</param>
internal sealed partial class AddressWatch(
    NodeName self, IAddressAssignments assignments, IHostProbe probe, Func<TimeSpan?> ovsDowntime, NodeProjection projection,
    TimeProvider time, ILogger<AddressWatch> log)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(450);

    /// <summary>A watched node that does not respond for this long loses its addresses.</summary>
    private static readonly TimeSpan FailureTimeout = TimeSpan.FromMilliseconds(2_500);

    /// <summary>The longer timeout for when no other host responds either, because this node may be the one that is cut off.</summary>
    private static readonly TimeSpan IsolatedFailureTimeout = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    private const int MinProbedPeers = 3;

    private static readonly TimeSpan OvsOutageTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a failed node must be healthy before it returns, so that a flapping node does not move addresses each time.</summary>
    private static readonly TimeSpan RecoveryDelay = TimeSpan.FromSeconds(10);

    /// <summary>After a longer pause, the agent's state may be stale. One probe round takes less time, even if everything fails.</summary>
    private static readonly TimeSpan MaxStateAge = TimeSpan.FromSeconds(5);

    private readonly PeerLiveness _liveness = new(probe, time);
    private long? _probedAt;
    private (AddressAssignments.Failure? Failure, long At)? _healthy;
    private Task _reporting = Task.CompletedTask;
    private bool _isCutOff;
    private bool _wasOvsConnected;
    private bool _isOvsDown;

    /// <summary>Why this node must withdraw addresses (<see cref="FilterAnnounceable"/>), or null.</summary>
    public string? WithdrawReason { get; private set; }

    /// <summary>
    /// Whether it is certain enough that the cluster has not reassigned this node's addresses. An agent that has just started, or was paused, does not know
    /// that until it has completed a probe round.
    /// </summary>
    public bool IsUpToDate => _probedAt is { } at && time.GetElapsedTime(at) < MaxStateAge;

    /// <summary>Raised when <see cref="WithdrawReason"/> or <see cref="IsUpToDate"/> has changed.</summary>
    public event Action? Changed;

    /// <summary>Those of the node's addresses that it may announce now.</summary>
    public ImmutableArray<IpAddress> FilterAnnounceable(ImmutableArray<IpAddress> addresses) => WithdrawReason is null ? addresses
        : !_isOvsDown && assignments.State is { } state ? [.. addresses.Intersect(UncontestedAddresses.Of(state, self))]
        : [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (seen, startedAt) = (assignments.Changes.Count, time.GetTimestamp());
            if (assignments.State is { ByAddress.IsEmpty: true, Failed.IsEmpty: true })
            {
                // There is nothing to watch in a cluster without virtual IPs.
                await assignments.Changes.WaitAsync(seen, cancellationToken);
                CompleteRound();
                continue;
            }
            await ProbeRoundAsync(cancellationToken);
            if (ProbeInterval - time.GetElapsedTime(startedAt) is var pause && pause > TimeSpan.Zero)
                await Task.Delay(pause, time, cancellationToken);
        }
    }

    private async Task ProbeRoundAsync(CancellationToken cancellationToken)
    {
        // Until the assignments have been read from the store, the peers in the node's journal are used.
        var nodes = assignments.State?.ReadyNodes() ?? [.. projection.State.Tunnels.Keys];
        var (probers, watched) = (ProbeRing.ProbersOf(self, nodes), ProbeRing.ProbedBy(self, nodes));
        // This node probes the nodes that probe it (probers), those whose failure it reports (watched), and others up to a minimum: if one peer stops
        // replying, only a reply from another rules out a fault of this node.
        var probed = probers.Union(watched).ToList();
        probed.AddRange(projection.State.Tunnels.Keys.Where(n => !probed.Contains(n)).Take(MinProbedPeers - probed.Count));
        await _liveness.ProbeAsync(AddressesOf(probed), ProbeTimeout, cancellationToken);
        EvaluateHealth(await IsCutOffAsync(probers, probed, cancellationToken));
        CompleteRound();
        _healthy = HealthySince(probers);
        // Probing must continue while a report waits for the store.
        if (!_reporting.IsCompleted)
            return;
        await _reporting;
        _reporting = _isCutOff ? Task.CompletedTask : Task.WhenAll(PendingReports(watched).Select(report => ReportAsync(report, cancellationToken)));
    }

    private void CompleteRound()
    {
        var wasUpToDate = IsUpToDate;
        _probedAt = time.GetTimestamp();
        if (!wasUpToDate)
            Changed?.Invoke();
    }

    private Dictionary<NodeName, IpAddress> AddressesOf(IEnumerable<NodeName> nodes) => nodes
        .Select(n => (Node: n, Tunnel: projection.State.Tunnels.GetValueOrDefault(n))).Where(n => n.Tunnel is { Vteps.IsEmpty: false })
        .ToDictionary(n => n.Node, n => n.Tunnel!.Vteps[0]);

    private void EvaluateHealth(bool isCutOff)
    {
        var downtime = ovsDowntime();
        _wasOvsConnected |= downtime is null;
        (_isCutOff, _isOvsDown) = (isCutOff, downtime >= OvsOutageTimeout);
        var reason = _isOvsDown ? "its Open vSwitch does not answer"
            : isCutOff ? "it can't reach the cluster store and one or more other nodes, so it may be isolated" : null;
        if (reason == WithdrawReason)
            return;
        WithdrawReason = reason;
        // No warning before Open vSwitch has connected once, because a first start takes a few seconds to set up the bridge.
        if (reason is null)
            log.LogInformation("this node can announce virtual IPs again");
        else if (_wasOvsConnected)
            log.LogWarning("this node announces no virtual IPs{Scope}: {Reason}", _isOvsDown ? "" : " that another node may take over", reason);
        Changed?.Invoke();
    }

    /// <summary>Since when this node has been healthy, and which failure the cluster had recorded for it then. Null: it is not healthy.</summary>
    private (AddressAssignments.Failure? Failure, long At)? HealthySince(ImmutableArray<NodeName> probers)
    {
        // Probing nodes that can't reach this node would report it as failed again at once.
        if (WithdrawReason is not null || probers.Any(g => _liveness.UnreachableFor(g) >= VerifyAfter))
            return null;
        var failure = assignments.State?.Failed.GetValueOrDefault(self);
        return _healthy is { } healthy && healthy.Failure == failure ? healthy : (failure, time.GetTimestamp());
    }

    /// <summary>The reports for the cluster: that a node can no longer announce addresses, or that this node can again.</summary>
    private IEnumerable<AddressAssignments.Command> PendingReports(ImmutableArray<NodeName> watched)
    {
        if (WithdrawReason is { } reason)
            return assignments.State?.IsReady(self) == true ? [new AddressAssignments.Command.FailNode(self, reason)] : [];
        if (_healthy is { Failure: not null } healthy && time.GetElapsedTime(healthy.At) >= RecoveryDelay)
            return [new AddressAssignments.Command.RecoverNode(self)];
        return watched.Where(HasFailed).Select(n => new AddressAssignments.Command.FailNode(
            n, $"its machine has not answered node {self} for {_liveness.UnansweredFor(n)!.Value.TotalSeconds:0.0} s", self));
    }

    private bool HasFailed(NodeName node)
    {
        var isConclusive = _liveness.AnyReachableExcept(node) || projection.State.Tunnels.Count == 1;
        return _liveness.UnansweredFor(node) >= (isConclusive ? FailureTimeout : IsolatedFailureTimeout);
    }

    private async Task ReportAsync(AddressAssignments.Command report, CancellationToken cancellationToken)
    {
        var newest = await WithTimeoutAsync(ReportTimeout, token => assignments.AskAsync(report, token), cancellationToken);
        if (report is AddressAssignments.Command.FailNode { ReportedBy: not null } failure && newest?.Failed.ContainsKey(failure.Node) == true)
            log.LogWarning("node {Node} loses its virtual IPs: {Reason}", failure.Node, failure.Reason);
    }

    /// <summary>Applies a timeout, because waiting for one response would delay the detection of other failures.</summary>
    private async Task<T?> WithTimeoutAsync<T>(TimeSpan timeout, Func<CancellationToken, Task<T?>> action, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            return await action(linked.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return default;
        }
    }
}
