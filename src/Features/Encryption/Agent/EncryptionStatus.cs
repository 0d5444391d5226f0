using System.Collections.Immutable;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>Encryption in <c>fabric status</c> and <c>fabric mesh</c>, in the node's NodeNetwork, and in the metrics.</summary>
internal sealed class EncryptionStatus(NodeOptions options, EncryptionController controller, KeyPublisher publisher, KeyRing keys, HandshakeTracker handshakes,
    FirewallMonitor firewall, ModeSelector modes, EncryptionJournal journal) : IStatusSource, IMetricSource
{
    private const string Condition = EncryptionFeature.Condition;

    private static readonly TimeSpan OverdueAfter = 3 * WireGuardLayout.MaxHandshakeInterval;

    // Metrics are collected off the event loop.
    private volatile MetricValues? _metricValues;

    public AgentStatus AddTo(AgentStatus agent)
    {
        var (state, status) = (controller.Applied, controller.Status);
        if (!options.Encryption.IsOn && !state.IsInUse)
        {
            _metricValues = null;
            return agent.WithConditions(controller.Fault);
        }
        PeerSession[] timedOut =
            [.. controller.Sessions.Where(session => session.HasKeepalive && handshakes.HasTimedOut(session.Keys)).DistinctBy(session => session.Peer)];
        var peers = agent.State.Tunnels.Keys.ToLookup(peer => controller.Misrouted.Contains(peer) ? PeerProtection.Dropped : state.ProtectionOf(peer));
        (string Reason, string? Message)[] all =
        [
            ("NotSetUp", (controller.Fault ?? publisher.Fault) is { } fault ? $"encryption: {fault}" : null),
            ("Misrouted", NodeList.Describe(controller.Misrouted) is { } misrouted
                ? $"pod traffic to {misrouted} is dropped, because its route bypasses WireGuard: remove the routing rule in front of Fabric's (ip rule)"
                : null),
            ("BlockedByFirewall", firewall.Fault),
            ("NoHandshake", ExplainFailedHandshakes(timedOut)),
            ("PeerWithoutKey", options.Encryption.IsOn && !state.Keys.IsEmpty ? ExplainPeersWithoutKey(state, agent.State) : null),
            ("ModeChanging", modes.DelayReason),
            ("OldKeyInUse", ExplainOldKey()),
        ];
        var faults = Array.FindAll(all, f => f.Message is not null);
        _metricValues = new MetricValues(
            state.Mode, peers, timedOut.Length, controller.PlaintextDrops, keys.Keys.FirstOrDefault()?.Created, journal.Interruptions,
            IsBlocked: firewall.Fault is not null, IsHealthy: faults.Length == 0);
        agent = agent.WithConditions(faults.Select(f => f.Message))
            with { PeerDetails = agent.PeerDetails.Add(WithLiveState(agent.State.Encryption, status, controller.Misrouted)) };
        return !options.Encryption.IsOn ? agent : agent.WithObjectCondition(faults is [var (reason, _), ..]
            ? new NodeCondition(Condition, false, reason, string.Join("; ", faults.Select(f => f.Message)))
            : peers[PeerProtection.Plaintext].Any() ? new NodeCondition(Condition, false, "Connecting", "handshakes with peers are in progress")
            : new NodeCondition(Condition, true, state.Mode == EncryptionMode.Strict ? "Strict" : "WireGuard",
                $"pod traffic to all peers is encrypted{(state.Mode == EncryptionMode.Strict ? ", and plaintext is refused" : "")}"));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus agent, CancellationToken cancellationToken)
    {
        var values = _metricValues;
        metrics.Set("fabric_encryption_mode", "1 for the encryption mode that is in effect: off, on or strict.", "mode",
            Enum.GetValues<EncryptionMode>().Select(mode => (EnumNames.Of(mode), mode == (values?.Mode ?? EncryptionMode.Off) ? 1d : 0)));
        if (values is null || !options.Encryption.IsOn)
            return Task.CompletedTask;
        metrics.Set("fabric_encryption_healthy", "1 if encryption works as configured.", values.IsHealthy);
        metrics.Set("fabric_encryption_peers", "Peers by what happens to pods' packets to them: encrypted, plaintext or dropped.", "protection",
            Enum.GetValues<PeerProtection>().Select(protection => (EnumNames.Of(protection), (double)values.Peers[protection].Count())));
        metrics.Set("fabric_encryption_peers_without_handshake", "Peers with which WireGuard's handshakes fail.", values.TimedOutPeers);
        metrics.Set("fabric_encryption_blocked_by_firewall", "1 if the host's firewall drops the tunnel packets of a WireGuard device.", values.IsBlocked);
        metrics.Set("fabric_encryption_key_age_seconds", "The age of this node's oldest WireGuard key.", (agent.At - values.KeyCreated)?.TotalSeconds ?? 0);
        metrics.Counter("fabric_encryption_interruptions_total", "Times that the routes or rules of encryption were found missing.")
            .IncTo(values.Interruptions);
        var refused = metrics.Counter("fabric_encryption_refused_packets_total", "Plaintext packets that were dropped.", "direction");
        refused.WithLabels("received").IncTo(values.PlaintextDrops.Received);
        refused.WithLabels("sent").IncTo(values.PlaintextDrops.Sent);
        return Task.CompletedTask;
    }

    private static Func<PeerEntry, PeerEntry> WithLiveState(EncryptionState state, WireGuardStatus status, ImmutableSortedSet<NodeName> misrouted) => entry =>
        entry.Encryption is not { } encryption || state.UsedOrNewestSession(entry.Peer) is not { } session ? entry
            : EncryptionMeshDetails.PeerProperty.AddTo(entry, encryption with
            {
                Statistics = status.Sessions.GetValueOrDefault(session),
                Protection = misrouted.Contains(entry.Peer) ? PeerProtection.Dropped : encryption.Protection,
            });

    private static string? ExplainPeersWithoutKey(EncryptionState state, NodeState node) =>
        NodeList.Describe(node.Tunnels.Keys.Where(peer => !state.ByPeer.ContainsKey(peer))) is { } peers
            ? $"no WireGuard key is known for {peers}, so pod traffic there is {(state.Mode == EncryptionMode.Strict ? "dropped" : "plaintext")}: "
                + "see fabric status there"
            : null;

    private string? ExplainFailedHandshakes(PeerSession[] timedOut) => timedOut is not [var first, ..] ? null
        : $"WireGuard's handshakes with {NodeList.Describe(timedOut.Select(session => session.Peer))} fail: check that {first.Peer} is up, "
            + $"and that UDP is allowed between port {options.Encryption.Port + first.Device} here and port {first.EndpointPort} of {first.Vteps[0]}";

    private string? ExplainOldKey() => keys.ObsoleteDuration > OverdueAfter && NodeList.Describe(
        controller.Sessions.Where(session => session.OwnKey == keys.Keys[0].Key && handshakes.IsInUse(session.Keys))
            .Select(s => s.Peer).Distinct()) is { } users
        ? $"the WireGuard key {keys.Keys[0].Key} can't be deleted while it is in use with {users}: check the agent there" : null;

    private sealed record MetricValues(
        EncryptionMode Mode, ILookup<PeerProtection, NodeName> Peers, int TimedOutPeers, (long Received, long Sent) PlaintextDrops,
        DateTimeOffset? KeyCreated, int Interruptions, bool IsBlocked, bool IsHealthy);
}
