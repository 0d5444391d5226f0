using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>One pod's unread packets, its answers, and the flows that the bridge has for them.</summary>
internal sealed class PodLearner
{
    private readonly Dictionary<IpAddress, ImmutableArray<Flow>> _installed = [];
    private readonly HashSet<IpAddress> _changed = [];

    /// <param name="changed">See <see cref="AnswerTable"/>.</param>
    public PodLearner(AttachmentId attachment, string pod, DnsOptions options, Action<PodLearner, DnsAnswer, AnswerChange> changed)
    {
        (Attachment, Pod) = (attachment, pod);
        Answers = new AnswerTable(options.MaxNames, options.MaxAddresses, (answer, change) =>
        {
            _changed.Add(answer.Address);
            changed(this, answer, change);
        });
    }

    public AttachmentId Attachment { get; }

    public string Pod { get; }

    /// <summary>Null since <see cref="UnwatchedAt"/>.</summary>
    public WatchedPod? Watched { get; private set; }

    public DateTimeOffset? UnwatchedAt { get; private set; }

    public AnswerTable Answers { get; }

    public Queue<ReceivedPacket> Unread { get; } = [];

    public AddressBudget Budget { get; } = new();

    public MessageReader Reader { get; } = new();

    public IEnumerable<Flow> Installed => _installed.Values.SelectMany(flows => flows);

    public int FlowCount => _installed.Values.Sum(flows => flows.Length);

    public void Follow(WatchedPod? watched, DomainClauses clauses, DateTimeOffset now)
    {
        var isSame = clauses.All.SequenceEqual(Answers.Clauses.All) && (watched?.Addresses ?? []).SequenceEqual(Watched?.Addresses ?? []);
        (Watched, UnwatchedAt) = (watched, watched is null ? UnwatchedAt ?? now : null);
        if (isSame)
            return;

        Answers.Clauses = clauses;
        _changed.UnionWith(Answers.Addresses);
    }

    /// <summary>Adds the changes that bring the pod's flows up to date, and takes them as sent.</summary>
    public void TakeChanges(List<FlowMod> changes)
    {
        foreach (var address in _changed)
        {
            var had = _installed.GetValueOrDefault(address, []);
            var wanted = DomainClauses.FlowsFor(Watched?.Addresses ?? [], address, Answers.ClausesOf(address));
            changes.AddRange(wanted.Where(flow => !had.Contains(flow)).Select(FlowMod.Add));
            changes.AddRange(had.Where(old => !wanted.Any(flow => flow.Key == old.Key)).Select(old => FlowMod.DeleteStrict(old.Key)));
            if (wanted.IsEmpty)
                _installed.Remove(address);
            else
                _installed[address] = wanted;
        }

        _changed.Clear();
    }
}

/// <param name="At">Its arrival in the agent, on the monotonic clock.</param>
internal readonly record struct ReceivedPacket(PacketIn Packet, TimeSpan At);
