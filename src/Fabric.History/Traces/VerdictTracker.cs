using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Keeps the changes of a packet's verdict. A new pod's history begins with its first verdict, not with its absence.</summary>
internal sealed class VerdictTracker : IPacketTracker
{
    private static readonly TimeSpan s_policySettleTime = TimeSpan.FromSeconds(2);

    private readonly List<VerdictFlip> _flips = [];
    private readonly HashSet<FeatureJournal?> _usedJournals;
    private readonly DateTimeOffset _start;
    private Exchange _first;
    private DateTimeOffset _lastSince;
    private DateTimeOffset? _beginsAt;
    private bool _hasNoInitialVerdict;

    /// <summary>The nodes in which <see cref="Last"/> was traced. A flip keeps them, so that another tracer repeats the same trace.</summary>
    private ImmutableArray<PastNode> _lastNodes;

    /// <summary>Whether the last recorded verdict is that the source or target does not exist.</summary>
    private bool _isAbsent;

    /// <param name="nodes">The nodes at the start, in which <paramref name="first"/> was traced.</param>
    public VerdictTracker(PacketQuery packet, Exchange first, ImmutableArray<PastNode> nodes)
    {
        Packet = packet;
        Last = _first = first;
        _lastNodes = nodes;
        _lastSince = _start = nodes.Max(node => node.State.Hlc.Time);
        _isAbsent = IsAbsent(first, nodes);
        _usedJournals = [first.Destination.Journal];
    }

    public PacketQuery Packet { get; }

    public Exchange Last { get; private set; }

    public bool IsWaitingForFlows => _isAbsent && Last.HasSourceAndTarget;

    public bool TracksTransientFaults => true;

    /// <summary>The feature journals in which the packet's destination was found.</summary>
    public IReadOnlySet<FeatureJournal?> UsedJournals => _usedJournals;

    public void Observe(VerdictFlip candidate)
    {
        var flip = candidate with { NodesBefore = _lastNodes };
        if (!flip.WasTransient)
            ObserveLasting(flip);
        else if (flip.After.IsAnswered != Last.IsAnswered)
            _flips.Add(flip);
    }

    public VerdictHistory ToHistory(long eventCount, ImmutableArray<HistoryGap> gaps)
    {
        var history = new VerdictHistory(Packet, _start, _first, Last, [.. _flips], eventCount, gaps);
        return _flips.Count == 0 && _beginsAt is not null && Last.HasSourceAndTarget
            ? history with { First = Last, BeginsAt = _lastSince }
            : history with { BeginsAt = _beginsAt, HasNoInitialVerdict = _hasNoInitialVerdict };
    }

    private void ObserveLasting(VerdictFlip flip)
    {
        var (current, time) = (flip.After, flip.Event.Envelope.Hlc.Time);
        var appears = _isAbsent && !IsAbsent(current, flip.NodesAfter);
        // A new pod's first denial is the initial verdict. Its reason may still change briefly, until the pod's policies are known.
        var isSettling = !Last.IsAnswered && time - _beginsAt < s_policySettleTime;
        if (_flips.Count == 0 && !current.IsAnswered && (appears || isSettling))
        {
            (_first, _beginsAt, _isAbsent) = (current, _beginsAt ?? time, false);
        }
        else if (appears || current.IsAnswered != Last.IsAnswered)
        {
            _hasNoInitialVerdict |= appears && _flips.Count == 0;
            _flips.Add(flip);
            _isAbsent = IsAbsent(current, flip.NodesAfter);
        }
        if (current.ToString() != Last.ToString())
            _lastSince = time;
        (Last, _lastNodes) = (current, flip.NodesAfter);
        _usedJournals.Add(current.Destination.Journal);
    }

    /// <summary>Whether the source or target does not exist, or is a pod whose flows are not programmed yet.</summary>
    private static bool IsAbsent(Exchange exchange, ImmutableArray<PastNode> nodes) => !exchange.IsAnswered && (!exchange.HasSourceAndTarget
        || exchange.Ends is { } ends && nodes.Any(node => IsBeingAttached(node, ends.Source) || IsBeingAttached(node, ends.Target)));

    private static bool IsBeingAttached(PastNode node, AttachmentId? attachment) =>
        attachment is { } id && node.State.Ports.GetValueOrDefault(id) is { Stage: not PortStage.Ready }
        && new Cookie(FlowKind.Pod, (ulong)CookieCause.Of(Port.Id(id)).Id).Value is var cookie && !node.Tables.All.Any(flow => flow.Cookie == cookie);
}
