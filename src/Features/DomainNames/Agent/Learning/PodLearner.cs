using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <summary>One pod's intercepted DNS packets that await parsing, its DNS answers, and the bridge's flows for the resolved addresses.</summary>
internal sealed class PodLearner
{
    private readonly Dictionary<IpAddress, ImmutableArray<Flow>> _installed = [];
    private readonly HashSet<IpAddress> _changed = [];
    private readonly MessageReader _trustedReader = new(), _untrustedReader = new();
    private InClusterAddresses _cluster = InClusterAddresses.None;

    /// <param name="changed">See <see cref="AnswerTable"/>.</param>
    public PodLearner(AttachmentId attachment, string pod, DnsOptions options, Action<PodLearner, DnsAnswer, AnswerChange> changed)
    {
        (Attachment, Pod) = (attachment, pod);
        Answers = new AnswerTable(options.MaxNames, options.MaxAddresses, (answer, change) =>
        {
            _changed.Add(answer.Address);
            changed(this, answer, change);
        });
        Aliases = new AliasCache(options.MaxNames, name => Answers.Clauses.Matches(name));
    }

    public AttachmentId Attachment { get; }

    public string Pod { get; }

    /// <summary>Null while the pod's DNS answers are not intercepted; see <see cref="UnwatchedAt"/>.</summary>
    public WatchedPod? Watched { get; private set; }

    public DateTimeOffset? UnwatchedAt { get; private set; }

    /// <summary>The pod's own addresses when its answers were last intercepted.</summary>
    public ImmutableArray<IpAddress> Addresses { get; private set; } = [];

    public AnswerTable Answers { get; }

    public AliasCache Aliases { get; }

    public Queue<QueuedPacket> PacketQueue { get; } = [];

    public AddressBudget Budget { get; } = new();

    /// <summary>The pod's latest <see cref="FloodThrottle"/>, on the monotonic clock.</summary>
    public (TimeSpan End, TimeSpan Duration)? Throttle { get; set; }

    /// <summary>The last time that the pod received answers of a trusted resolver on a TCP connection whose framing is unknown.</summary>
    public (DateTimeOffset At, IpAddress Resolver)? LastUnframed { get; set; }

    public IEnumerable<Flow> InstalledFlows => _installed.Values.SelectMany(flows => flows);

    public int FlowCount => _installed.Values.Sum(flows => flows.Length);

    public void Update(WatchedPod? watched, DomainClauses clauses, DateTimeOffset now)
    {
        var isSame = clauses.All.SequenceEqual(Answers.Clauses.All) && (watched?.Addresses ?? []).SequenceEqual(Watched?.Addresses ?? []);
        (Watched, UnwatchedAt) = (watched, watched is null ? UnwatchedAt ?? now : null);
        Addresses = watched?.Addresses ?? Addresses;
        if (watched is null)
            ForgetStreams();
        if (isSame)
            return;

        Answers.Clauses = clauses;
        _changed.UnionWith(Answers.Addresses);
    }

    /// <inheritdoc cref="AnswerTable.OnClockStepBack"/>
    public void OnClockStepBack(TimeSpan step, DateTimeOffset now)
    {
        Answers.OnClockStepBack(step, now);
        Aliases.OnClockStepBack(step);
        UnwatchedAt -= step;
    }

    /// <summary>Extracts a resolver's messages. Call it on arrival, so that a packet that is skipped later leaves no gap in its stream.</summary>
    public QueuedPacket Read(ReceivedPacket received, IpPacket packet, bool isTrusted)
    {
        // Untrusted answers allow nothing. They are kept only to explain denials, so a pod without domain name rules needs none.
        if (!isTrusted && Answers.Clauses.All.IsEmpty)
            return new QueuedPacket(received);

        // A copied handshake shows that there was no lease, so the pod may have completed a later one from the same port unnoticed.
        var content = isTrusted ? _trustedReader.Read(packet, received.At, acceptsHandshake: received.IsHeld) : _untrustedReader.Read(packet, received.At);
        return new QueuedPacket(received) { Resolver = packet.Source, IsTrusted = isTrusted, Content = content };
    }

    /// <inheritdoc cref="MessageReader.Admit"/>
    public bool Admit(ReceivedPacket query) => IpPacket.Read(query.Packet.Frame) is { } packet && _trustedReader.Admit(packet, query.At);

    /// <inheritdoc cref="MessageReader.ForgetStreams"/>
    public void ForgetStreams() => _trustedReader.ForgetStreams();

    /// <inheritdoc cref="AnswerTable.SetConnected" path="/summary"/>
    public void SetConnected(IReadOnlySet<IpAddress>? connected, DateTimeOffset listedAt) => _changed.UnionWith(Answers.SetConnected(connected, listedAt));

    /// <summary>Adds the changes that bring the pod's flows up to date, and marks them as sent.</summary>
    public void TakeChanges(InClusterAddresses cluster, List<FlowMod> changes)
    {
        // A node may join with an address that the pod has resolved before.
        if (cluster != _cluster)
            _changed.UnionWith(Answers.Addresses.Where(address => cluster.Contains(address) != _cluster.Contains(address)));
        _cluster = cluster;
        if (_changed.Count == 0)
            return;
        var flows = new AddressFlows(Watched?.Addresses ?? [], Answers.ClausesOf, cluster);
        foreach (var address in _changed)
        {
            var desired = flows.ForAddress(address);
            changes.AddRange(Difference(_installed.GetValueOrDefault(address, []), desired));
            if (desired.IsEmpty)
                _installed.Remove(address);
            else
                _installed[address] = desired;
        }
        _changed.Clear();
    }

    /// <summary>The flow changes from actual to desired. Additions come first, so that a connection has a flow at every moment.</summary>
    public static IEnumerable<FlowMod> Difference(IReadOnlyList<Flow> actual, IReadOnlyList<Flow> desired) => desired.Except(actual).Select(FlowMod.Add)
        .Concat(actual.Select(flow => flow.Key).Except(desired.Select(flow => flow.Key)).Select(key => FlowMod.DeleteStrict(key)));
}
