using System.Globalization;
using Fabric.Actors;
using Fabric.Datapath.Egress;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Policies;
using Fabric.Datapath.Services;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Knows for each entity the event that last changed its flows, so that programmed flows are recorded with their cause.</summary>
/// <remarks>
/// In memory, fed by the fold. Look up causes when you take a state: later they may belong to a newer state. Lives on the event loop.
/// </remarks>
public sealed class FlowOrigins
{
    /// <summary>More owners of policies' flows than a change of a few objects has. Of a larger one, all flows have the same cause.</summary>
    private const int MostOfPolicies = 10_000;

    private readonly Dictionary<PersistenceId, EventCause> _byOwner = [];

    /// <summary>The same for the parts of policies, as far as they are known.</summary>
    private readonly Dictionary<PersistenceId, EventCause> _ofPolicies = [];

    private PersistenceId? _policies;

    private PersistenceId? _egress;

    /// <summary>The agent's last start, or a later loss of Open vSwitch: the reason to compare everything anew.</summary>
    public EventCause Interruption { get; private set; } = EventCause.None;

    public void Apply(NodeState before, NodeState after, EventEnvelope envelope, IEvent e)
    {
        switch (e)
        {
            case PortEvent:
                ApplyPort(before, after, envelope);
                break;
            case TunnelEvent or BridgeEvent.BridgeConfigured:
                _byOwner[envelope.Stream] = CauseBy(envelope);
                break;
            case PoliciesChanged policies:
                _policies = policies.Source;
                _byOwner[policies.Source] = CauseBy(envelope);
                ApplyPolicies(after, policies, CauseBy(envelope));
                break;
            case EgressChanged egress:
                _egress = egress.Source;
                foreach (var owner in egress.Ways.Select(w => w.Owner).Append(egress.Source))
                    _byOwner[owner] = CauseBy(envelope);
                break;
            case NetworkEvent network:
                _byOwner[FlowPlan.OwnerOf(network.Network)] = CauseBy(envelope);
                break;
            case NodeEvent.AgentStarted or NodeEvent.SwitchLost:
                Interruption = CauseBy(envelope);
                break;
        }
    }

    /// <summary>Why the flows of these entities changed together: the cause of the first one that has a cause.</summary>
    public EventCause Of(IReadOnlyCollection<PersistenceId> owners)
    {
        foreach (var owner in owners)
        {
            if (_ofPolicies.TryGetValue(owner, out var cause))
                return cause;
            if (_byOwner.TryGetValue(StreamOf(owner), out cause))
                return cause;
        }
        // What a node serves for Services has a journal of its own.
        return owners.Count > 0 && owners.All(o => o.Kind == FrontendPlan.Kind) ? EventCause.None : Interruption;
    }

    /// <summary>All flows of policies follow from one stream, and so do those that lead pods to egress objects.</summary>
    private PersistenceId StreamOf(PersistenceId owner) =>
        (owner.Kind switch { PolicyOwner.Kind => _policies, EgressPlan.PodKind => _egress, _ => null }) ?? owner;

    /// <summary>
    /// The entities that flows on the bridge belong to, by the flows' cookies. Only entities to which something has happened lately are known.
    /// </summary>
    public IEnumerable<PersistenceId> OwnersOf(IEnumerable<ulong> cookies)
    {
        var causes = cookies.Select(c => Cookie.TryRead(c, out var ours) ? (long)ours.CauseSet : 0).ToHashSet();
        return causes.Count == 0 ? [] : _byOwner.Keys.Where(o => causes.Contains(CauseSet.Of(o).Id));
    }

    /// <summary>Several changes of policies may reach the bridge together, and each flow is the work of one of them.</summary>
    private void ApplyPolicies(NodeState after, PoliciesChanged change, EventCause cause)
    {
        var peers = change.Sets.SelectMany(s => s.Added.Concat(s.Removed)).Select(p => PolicyOwner.Of(p.Block)).Distinct().Take(MostOfPolicies).ToArray();
        if (_ofPolicies.Count + peers.Length >= MostOfPolicies)
            _ofPolicies.Clear();
        if (peers.Length == MostOfPolicies)
            return;
        var pods = change.Pods.Select(p => p.Key).Concat(change.FreedPods).ToHashSet(StringComparer.Ordinal);
        var addresses = after.Ports.Values.Where(p => p.Request?.Pod is { } pod
            && pods.Contains(PodPolicies.KeyOf(pod.Namespace, pod.Name, p.Request.Virtual?.Network))).SelectMany(p => p.Addresses);
        foreach (var owner in peers.Concat(change.Rules.Select(r => r.Id).Concat(change.RemovedRules).Select(OwnerOf))
                     .Concat(addresses.Select(a => PolicyOwner.Of(new Cidr(a.Address, a.Address.Width)))))
            _ofPolicies[owner] = cause;
    }

    private static PersistenceId OwnerOf(uint rule) => new(PolicyOwner.Kind, rule.ToString(CultureInfo.InvariantCulture));

    private void ApplyPort(NodeState before, NodeState after, EventEnvelope envelope)
    {
        var attachment = AttachmentId.Parse(envelope.Stream.Key);
        var isThere = after.Ports.TryGetValue(attachment, out var port);
        if ((port?.IsWanted ?? false) != (before.Ports.GetValueOrDefault(attachment)?.IsWanted ?? false))
            _byOwner[envelope.Stream] = CauseBy(envelope);
        else if (!isThere)
            _byOwner.Remove(envelope.Stream);
    }

    private static EventCause CauseBy(EventEnvelope e) => new(e.Correlation, new Causation(e.Stream, e.SequenceNr));
}

/// <summary>The cause that an event is recorded with: the correlation of the request, and the event that led to it.</summary>
public sealed record EventCause(CorrelationId Correlation, Causation? Causation)
{
    public static EventCause None { get; } = new(CorrelationId.None, null);
}
