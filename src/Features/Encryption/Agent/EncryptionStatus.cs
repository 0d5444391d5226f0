using System.Collections.Immutable;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>Encryption in <c>fabric status</c> and <c>fabric mesh</c>, in the node's NodeNetwork, and in the metrics.</summary>
internal sealed class EncryptionStatus(NodeOptions options, EncryptionController controller, KeyPublisher publisher, KeyRing keys, SessionWatch sessions,
    FirewallWatch firewall, ModeSelector modes, EncryptionJournal journal) : IStatusSource, IMetricSource
{
    private const string Condition = EncryptionFeature.Condition;

    private static readonly TimeSpan OverdueAfter = 3 * WireGuardLayout.MaxHandshakeInterval;

    // Metrics are collected off the event loop.
    private volatile Figures? _figures;

    public AgentStatus AddTo(AgentStatus facts)
    {
        var (state, status) = (controller.Applied, controller.Status);
        if (!options.Encryption.IsOn && !state.IsInUse)
        {
            _figures = null;
            return facts.WithConditions(controller.Fault);
        }
        PeerSession[] silent =
            [.. controller.Sessions.Where(session => session.KeepsAlive && sessions.IsSilent(session.Keys)).DistinctBy(session => session.Peer)];
        var peers = facts.State.Tunnels.Keys.ToLookup(peer => controller.Misrouted.Contains(peer) ? PeerProtection.Dropped : state.ProtectionOf(peer));
        (string Reason, string? Message)[] all =
        [
            ("NotSetUp", (controller.Fault ?? publisher.Fault) is { } fault ? $"encryption: {fault}" : null),
            ("Misrouted", NodeList.Describe(controller.Misrouted) is { } misrouted
                ? $"pod traffic to {misrouted} is dropped, because its route bypasses WireGuard: remove the routing rule in front of Fabric's (ip rule)"
                : null),
            ("BlockedByFirewall", firewall.Fault),
            ("NoHandshake", Explain(silent)),
            ("PeerWithoutKey", options.Encryption.IsOn && !state.Keys.IsEmpty ? ExplainKeyless(state, facts.State) : null),
            ("ModeChanging", modes.Delay),
            ("OldKeyInUse", ExplainOldKey()),
        ];
        var faults = Array.FindAll(all, f => f.Message is not null);
        _figures = new Figures(state.Mode, peers, silent.Length, controller.Refused, keys.Keys.FirstOrDefault()?.Created, journal.Interruptions,
            IsBlocked: firewall.Fault is not null, IsHealthy: faults.Length == 0);
        facts = facts.WithConditions(faults.Select(f => f.Message))
            with { PeerDetails = facts.PeerDetails.Add(WithLiveState(facts.State.Encryption, status, controller.Misrouted)) };
        return !options.Encryption.IsOn ? facts : facts.WithObjectCondition(faults is [var (reason, _), ..]
            ? new NodeCondition(Condition, false, reason, string.Join("; ", faults.Select(f => f.Message)))
            : peers[PeerProtection.Plaintext].Any() ? new NodeCondition(Condition, false, "Connecting", "handshakes with peers are in progress")
            : new NodeCondition(Condition, true, state.Mode == EncryptionMode.Strict ? "Strict" : "WireGuard",
                $"pod traffic to all peers is encrypted{(state.Mode == EncryptionMode.Strict ? ", and plaintext is refused" : "")}"));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus facts, CancellationToken cancellationToken)
    {
        var figures = _figures;
        metrics.Set("fabric_encryption_mode", "1 for the encryption mode that is in effect: off, on or strict.", "mode",
            Enum.GetValues<EncryptionMode>().Select(mode => (Names.Of(mode), mode == (figures?.Mode ?? EncryptionMode.Off) ? 1d : 0)));
        if (figures is null || !options.Encryption.IsOn)
            return Task.CompletedTask;
        metrics.Set("fabric_encryption_healthy", "1 if encryption works as the options ask.", figures.IsHealthy);
        metrics.Set("fabric_encryption_peers", "Peers by what happens to pods' packets to them: encrypted, plaintext or dropped.", "protection",
            Enum.GetValues<PeerProtection>().Select(protection => (Names.Of(protection), (double)figures.Peers[protection].Count())));
        metrics.Set("fabric_encryption_peers_without_handshake", "Peers with which WireGuard's handshakes fail.", figures.Silent);
        metrics.Set("fabric_encryption_blocked_by_firewall", "1 if the host's firewall drops the tunnel packets of a WireGuard device.", figures.IsBlocked);
        metrics.Set("fabric_encryption_key_age_seconds", "The age of this node's oldest WireGuard key.", (facts.At - figures.KeyCreated)?.TotalSeconds ?? 0);
        metrics.Counter("fabric_encryption_interruptions_total", "Times that the routes or rules of encryption were found missing.")
            .IncTo(figures.Interruptions);
        var refused = metrics.Counter("fabric_encryption_refused_packets_total", "Plaintext packets that were dropped.", "direction");
        refused.WithLabels("received").IncTo(figures.Refused.Received);
        refused.WithLabels("sent").IncTo(figures.Refused.Sent);
        return Task.CompletedTask;
    }

    private static Func<PeerEntry, PeerEntry> WithLiveState(EncryptionState state, WireGuardStatus status, ImmutableSortedSet<NodeName> misrouted) => entry =>
        entry.Encryption is not { } encryption || state.UsedOrNewestSession(entry.Peer) is not { } session ? entry : EncryptionInMesh.OfPeer.AddTo(entry,
            encryption with
            {
                Statistics = status.Sessions.GetValueOrDefault(session),
                Protection = misrouted.Contains(entry.Peer) ? PeerProtection.Dropped : encryption.Protection,
            });

    private static string? ExplainKeyless(EncryptionState state, NodeState node) =>
        NodeList.Describe(node.Tunnels.Keys.Where(peer => !state.ByPeer.ContainsKey(peer))) is { } peers
            ? $"no WireGuard key is known for {peers}, so pod traffic there is {(state.Mode == EncryptionMode.Strict ? "dropped" : "plaintext")}: "
                + "see fabric status there"
            : null;

    private string? Explain(PeerSession[] silent) => silent is not [var first, ..] ? null
        : $"WireGuard's handshakes with {NodeList.Describe(silent.Select(session => session.Peer))} fail: check that {first.Peer} is up, and that UDP passes between "
            + $"port {options.Encryption.Port + first.Device} here and port {first.EndpointPort} of {first.Vteps[0]}";

    private string? ExplainOldKey() => keys.ObsoleteFor > OverdueAfter && NodeList.Describe(
        controller.Sessions.Where(session => session.OwnKey == keys.Keys[0].Key && sessions.IsInUse(session.Keys)).Select(s => s.Peer).Distinct()) is { } users
        ? $"the WireGuard key {keys.Keys[0].Key} can't be deleted while it is in use with {users}: check the agent there" : null;

    private sealed record Figures(EncryptionMode Mode, ILookup<PeerProtection, NodeName> Peers, int Silent, (long Received, long Sent) Refused,
        DateTimeOffset? KeyCreated, int Interruptions, bool IsBlocked, bool IsHealthy);
}
