using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.DomainNames.Agent;

/// <summary>
/// Turns pods' DNS answers into journal entries, and into flows that allow the resolved addresses for policy rules with domain names. The caller supplies the
/// time and performs the I/O. Lives on the event loop.
/// </summary>
/// <param name="isTrusted">Whether a resolver's answers are trusted.</param>
internal sealed class AnswerLearner(DnsOptions options, DnsRecorder recorder, Func<IpAddress, bool> isTrusted)
{
    /// <summary>Pods are served round-robin, so one pod's flood delays the others by this many packets at most.</summary>
    private const int PacketsPerBatch = 16;

    private const int ExpiriesPerBatch = 64, MaxQueuedPerPod = 1024, MaxDerivedAnswers = 4096;

    /// <summary>The TTL that is assumed for an answer that the agent has missed, or that a crash has kept from the journal.</summary>
    private const int UnknownTtlSeconds = 600;

    /// <summary>A packet waits this long for its pod's rate limit (<see cref="AddressBudget"/>), and is then delivered without being parsed.</summary>
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(1);

    /// <summary>How long a deleted pod's answers are kept, so that the flow records of its last connections still get domain names.</summary>
    private static readonly TimeSpan s_deletedPodRetention = TimeSpan.FromMinutes(2);

    private readonly SortedDictionary<AttachmentId, PodLearner> _pods = [];
    private readonly Dictionary<uint, PodLearner> _byPort = [];
    private DnsBatch _batch = new();
    private (NodeState Latest, PolicyState Programmed) _inputs = (NodeState.Initial, PolicyState.Empty);
    private PolicyEvaluator _evaluator = new(PolicyState.Empty);
    private uint _fragmentId;
    private bool _isRestoring;
    private DateTimeOffset _now;

    public DnsStatistics Statistics { get; } = new();

    /// <summary>Null if failed lookups are not recorded.</summary>
    public LookupFailures? Failures { get; init; }

    public IEnumerable<PodLearner> Pods => _pods.Values;

    public bool IsEmpty => _pods.Count == 0;

    /// <summary>Loads the journal's answers. Call it once, before anything else.</summary>
    /// <param name="hasMissedAnswers">Whether the pods kept running while no agent read their answers, so that valid ones may have been renewed.</param>
    public void Restore(NodeState state, bool hasMissedAnswers, DateTimeOffset now)
    {
        var recorded = recorder.State;
        foreach (var (attachment, pod) in recorded.Pods)
            _pods[attachment] = new PodLearner(attachment, pod.Pod, options, OnAnswerChanged);
        Update(state, state.Policies, now);

        _isRestoring = true;
        foreach (var (attachment, pod) in recorded.Pods)
        {
            var table = _pods[attachment].Answers;
            // Remove no expired answer for a while: until conntrack has been listed, any of them may still have a connection.
            table.RetainUntil = now + TimeSpan.FromSeconds(UnknownTtlSeconds);
            foreach (var stored in pod.All.OrderBy(answer => answer.At))
            {
                var answer = WithoutFutureTimes(stored, now);
                if (answer != stored)
                    recorder.Record(attachment, pod.Pod, answer, AnswerChange.Set);
                table.Add(answer);
                _pods[attachment].Aliases.Restore(answer, now);
            }
            foreach (var answer in table.All.Where(a => hasMissedAnswers && a.Status == DnsAnswerStatus.Valid).ToArray())
                table.Add(answer with { Expires = ExpiryOf(Math.Max(answer.TtlSeconds, UnknownTtlSeconds), now) });
        }

        _isRestoring = false;
    }

    /// <param name="programmed">The policies whose flows are confirmed on the bridge. Their rules also apply until the latest ones are confirmed.</param>
    public void Update(NodeState latest, PolicyState programmed, DateTimeOffset now)
    {
        _now = now;
        var cluster = _evaluator.Cluster.Update(latest);
        if (!ReferenceEquals(latest.Policies, _evaluator.State))
            _evaluator = new PolicyEvaluator(latest.Policies);
        _evaluator.Cluster = cluster;
        if (WatchedPod.HaveSameInputs(latest, _inputs.Latest) && HaveSameRules(programmed, _inputs.Programmed))
            return;

        _inputs = (latest, programmed);
        var watched = WatchedPod.ListAll(latest, options.RecordsAll).ToDictionary(pod => pod.Attachment);
        foreach (var pod in watched.Values.Where(pod => !_pods.ContainsKey(pod.Attachment)))
            _pods[pod.Attachment] = new PodLearner(pod.Attachment, pod.Pod, options, OnAnswerChanged);

        var (clauses, programmedClauses) = (ClausesOf(latest.Policies), HaveSameRules(programmed, latest.Policies) ? null : ClausesOf(programmed));
        _byPort.Clear();
        foreach (var pod in _pods.Values)
        {
            var watchedPod = watched.GetValueOrDefault(pod.Attachment);
            var podClauses = watchedPod is null ? DomainClauses.None : DomainClauses.ForPod(SandboxOf(watchedPod), latest.Policies, clauses);
            pod.Update(watchedPod, watchedPod is null || programmedClauses is null ? podClauses
                : podClauses.Union(DomainClauses.ForPod(SandboxOf(watchedPod), programmed, programmedClauses)), now);
            if (watchedPod is not null)
                _byPort[watchedPod.Port] = pod;
        }

        static Dictionary<uint, DomainClause> ClausesOf(PolicyState policies) => DomainClauses.FromFlows(PolicyFlowSource.DomainClausesOf(policies), policies);
    }

    /// <summary>Adopts the addresses that a previous agent has allowed but not journalled, and the expired ones whose flows it has kept.</summary>
    public void Recover(IEnumerable<Flow> flows, DateTimeOffset now)
    {
        var bySource = _byPort.Values.SelectMany(pod => pod.Watched!.Addresses.Select(address => (address, pod))).ToDictionary();
        var expiredTargets = _pods.Values.ToDictionary(pod => pod, _ => new HashSet<IpAddress>());
        foreach (var flow in flows)
        {
            if (AddressFlows.ParseMatch(flow.Match) is not var (source, target, isValid) || !bySource.TryGetValue(source, out var pod))
                continue;
            if (!isValid)
            {
                expiredTargets[pod].Add(target);
                continue;
            }

            var rules = flow.Actions.OfType<ConjunctionAction>().Select(c => _inputs.Latest.Policies.Rules.GetValueOrDefault(c.Id)?.Domain).OfType<string>();
            foreach (var pattern in rules)
            {
                if (!pod.Answers.Find(target).Any(a => a.Status == DnsAnswerStatus.Valid && a.Names.Any(name => DomainPattern.Matches(pattern, name))))
                    pod.Answers.Add(new DnsAnswer(pattern, [], target, null, now, 0, ExpiryOf(UnknownTtlSeconds, now), DnsAnswerStatus.Valid));
            }
        }
        foreach (var (pod, targets) in expiredTargets)
            pod.SetConnected(targets, now);
    }

    /// <summary>The changes that turn these flows into the desired ones.</summary>
    public List<FlowMod> Resynchronize(IReadOnlyList<Flow> actual)
    {
        foreach (var pod in _pods.Values)
            pod.TakeChanges(_evaluator.Cluster, []);
        return [.. PodLearner.Difference(actual, [.. _pods.Values.SelectMany(pod => pod.InstalledFlows)])];
    }

    public void RecordLoss(uint port, DnsLoss cause, long packets)
    {
        _ = cause == DnsLoss.Rate ? Statistics.LostByRate += packets : Statistics.LostInQueues += packets;
        Failures?.OnLoss(port, _now, packets);
        if (_byPort.TryGetValue(port, out var pod))
            Statistics.LastLoss = (_now, pod.Pod, cause, packets);
    }

    public void Receive(ReceivedPacket received)
    {
        var pod = _byPort.GetValueOrDefault(received.Port);
        var queued = pod is not null && received.IsAnswer && IpPacket.Read(received.Packet.Frame) is { } packet
            ? Read(pod, received, packet) : new QueuedPacket(received);
        if (pod?.PacketQueue.Count < MaxQueuedPerPod)
        {
            pod.PacketQueue.Enqueue(queued);
            return;
        }

        if (pod is not null)
            Skip(pod, received);
        Release(queued, pod);
    }

    /// <inheritdoc cref="MessageReader.ForgetStreams"/>
    public void ForgetStreams()
    {
        foreach (var pod in _pods.Values)
            pod.ForgetStreams();
    }

    /// <summary>Builds the next batch: for each pod, processes a limited number of queued packets and expired answers.</summary>
    /// <param name="elapsed">The monotonic clock.</param>
    public DnsBatch NextBatch(DateTimeOffset now, TimeSpan elapsed)
    {
        _now = now;
        List<PodLearner>? gone = null;
        foreach (var pod in _pods.Values)
        {
            ProcessQueue(pod, now, elapsed);
            pod.Answers.Expire(now, ExpiriesPerBatch);
            pod.TakeChanges(_evaluator.Cluster, _batch.Changes);
            _batch.HasMore |= pod.Answers.IsDue(now) || pod.PacketQueue.Count > 0 && pod.Budget.AvailableAt <= elapsed;
            _batch.HasQueuedPackets |= pod.PacketQueue.Count > 0;
            // A running pod keeps its answers, because its policy may be created again.
            var isNeeded = pod.PacketQueue.Count > 0 || pod.Answers.Count > 0 && _inputs.Latest.Ports.ContainsKey(pod.Attachment);
            if (now - pod.UnwatchedAt >= s_deletedPodRetention && !isNeeded)
                (gone ??= []).Add(pod);
        }

        foreach (var pod in gone ?? [])
        {
            _pods.Remove(pod.Attachment);
            recorder.Forget(pod.Attachment);
        }

        (var batch, _batch) = (_batch, new DnsBatch());
        return batch;
    }

    private static bool HaveSameRules(PolicyState one, PolicyState other) =>
        ReferenceEquals(one.Rules, other.Rules) && ReferenceEquals(one.Pods, other.Pods) && one.DeletedPods == other.DeletedPods;

    private PodRef SandboxOf(WatchedPod pod) => _inputs.Latest.Ports[pod.Attachment].Request!.Pod!;

    private DateTimeOffset ExpiryOf(int ttlSeconds, DateTimeOffset now) => now + TimeSpan.FromSeconds(ttlSeconds) + options.GracePeriod;

    /// <summary>Corrects an answer that was journalled, or extended by an agent's start, while the clock was ahead.</summary>
    private DnsAnswer WithoutFutureTimes(DnsAnswer stored, DateTimeOffset now)
    {
        var answer = stored.At > now ? stored.Backdate(stored.At - now) : stored;
        var latest = ExpiryOf(Math.Max(answer.TtlSeconds, UnknownTtlSeconds), now);
        return answer.Expires > latest ? answer with { Expires = latest } : answer;
    }

    /// <summary>Reports failed lookups on arrival, so that neither the pod's rate limit nor an untrusted resolver hides an answer.</summary>
    private QueuedPacket Read(PodLearner pod, ReceivedPacket received, IpPacket packet)
    {
        var (queued, port) = (pod.Read(received, packet, isTrusted(packet.Source)), received.Port);
        Failures?.Enqueue(LookupAnswer.ReadDatagram(port, packet, _now));
        foreach (var message in packet.Protocol == PortRange.Tcp ? queued.Content.Messages : [])
            Failures?.Enqueue(LookupAnswer.Read(port, packet, message.Span, _now));
        return queued;
    }

    private void ProcessQueue(PodLearner pod, DateTimeOffset now, TimeSpan elapsed)
    {
        for (var remaining = PacketsPerBatch; remaining > 0 && pod.PacketQueue.TryPeek(out var queued); remaining--)
        {
            var isThrottled = pod.Budget.AvailableAt > elapsed;
            if (isThrottled && elapsed - queued.Received.At < s_maxWait)
                return;

            if (isThrottled)
                Skip(pod, queued.Received);
            else if (queued.Received.IsDenied)
                ResendIfAllowed(pod, queued.Received);
            else
                Learn(pod, queued, now, elapsed);
            Release(pod.PacketQueue.Dequeue(), pod);
        }
    }

    private void Skip(PodLearner pod, ReceivedPacket received)
    {
        if (!received.IsAnswer)
            return;

        Statistics.Unread++;
        Statistics.LastUnread = (_now, pod.Pod);
    }

    private void Learn(PodLearner pod, QueuedPacket packet, DateTimeOffset now, TimeSpan elapsed)
    {
        var (resolver, isFromTrusted) = (packet.Resolver, packet.IsTrusted);
        foreach (var message in packet.Content.Messages)
        {
            var response = DnsResponse.Read(message);
            _ = response is null ? Statistics.Malformed++ : isFromTrusted ? Statistics.Trusted++ : Statistics.Untrusted++;
            if (response is null)
                continue;
            var answers = AnswersIn(response, resolver, isFromTrusted ? DnsAnswerStatus.Valid : DnsAnswerStatus.Untrusted, now).ToList();
            if (isFromTrusted)
                answers.AddRange(FollowAliases(pod, response, answers, now));
            foreach (var answer in answers)
            {
                if (pod.Answers.Add(answer))
                    pod.Budget.Spend(elapsed);
                if (!isFromTrusted && pod.Answers.Clauses.Matches(answer))
                    Statistics.LastUntrusted = (now, pod.Pod, resolver);
            }
        }
    }

    private IEnumerable<DnsAnswer> AnswersIn(DnsResponse response, IpAddress resolver, DnsAnswerStatus status, DateTimeOffset now)
    {
        var services = _inputs.Latest.Bridge.Configured?.ServiceCidrs ?? [];
        foreach (var part in response.Targets.Prepend(response))
        {
            var aliasTtl = part.Links.IsEmpty ? 0 : part.Links.Max(link => link.TtlSeconds);
            // Skip ClusterIPs: the host may translate one that the bridge does not, and a name must not open its endpoints.
            foreach (var (address, ttl) in part.Addresses.Where(a => a.Address.Bits != 0 && !services.Any(cidr => cidr.Contains(a.Address))))
            {
                yield return new DnsAnswer(part.Name, part.Aliases, address, resolver, now, ttl, ExpiryOf(ttl, now), status)
                {
                    AliasesExpire = aliasTtl > ttl ? ExpiryOf(aliasTtl, now) : null,
                };
            }
        }
    }

    /// <summary>Caches a response's aliases, and derives the answers for the names that are aliases of its name.</summary>
    private DnsAnswer[] FollowAliases(PodLearner pod, DnsResponse response, List<DnsAnswer> answers, DateTimeOffset now)
    {
        var targets = new HashSet<string>(StringComparer.Ordinal);
        foreach (var link in response.Links)
        {
            if (pod.Aliases.Add(link.Name, link.Target, ExpiryOf(link.TtlSeconds, now), now))
                targets.Add(link.Target);
        }
        // For a new alias whose target has no address in this response, use the pod's earlier answers for that target.
        targets.ExceptWith(answers.SelectMany(answer => answer.Names));
        return [.. answers.Concat(pod.Answers.Find(targets)).SelectMany(answer => pod.Aliases.Derive(answer, now)).Take(MaxDerivedAnswers)];
    }

    /// <summary>Passes a held packet on.</summary>
    /// <remarks>
    /// A segment that can't be read follows a reset. So the client reconnects instead of using an answer that allows nothing, and its kernel replies to the
    /// segment with a reset, which closes the resolver's end.
    /// </remarks>
    private void Release(QueuedPacket queued, PodLearner? pod)
    {
        var (received, unframed) = (queued.Received, queued.IsTrusted ? queued.Content.Unframed : null);
        if (received.IsQuery)
        {
            if (pod is null || pod.Admit(received))
                _batch.Packets.Add(DnsFlows.Resend(received.Port, received.Packet.Frame));
            return;
        }

        ActionList toPod = [FlowAction.Output(new Ovs.OpenFlow.OfPort(received.Port))];
        if (unframed is { } segment && received.IsHeld && pod?.Watched is { HoldsAnswers: true })
        {
            Statistics.UnframedReset++;
            _batch.Packets.Add(new PacketOut(IpPacket.Reset(received.Packet.Frame.Span, segment), toPod));
        }
        else if (unframed is not null && pod is not null)
        {
            Statistics.UnframedDelivered++;
            pod.LastUnframed = (_now, queued.Resolver);
        }

        if (!received.IsHeld)
            return;
        _batch.Packets.AddRange(FramesOf(received.Packet, pod).Select(frame => new PacketOut(frame, toPod)));
        _batch.HeldSince.Add(received.At);
    }

    /// <summary>Resends a denied packet that is allowed by now. The datapath's cached drop outlasts the flow change by some milliseconds.</summary>
    private void ResendIfAllowed(PodLearner pod, ReceivedPacket received)
    {
        var (denied, policies) = (received.Packet, _evaluator.State);
        if (pod.Watched is null || received.IsSet(RegisterLayout.Translated) || policies.PoliciesOf(SandboxOf(pod.Watched), null) is not { } podPolicies
            || DroppedPacket.Of(denied with { Table = (byte)PipelineTable.EgressDefault }) is not { Connection: var connection }
            || pod.Answers.Find(connection.Target).Where(answer => answer.Status == DnsAnswerStatus.Valid).ToArray() is not [_, ..] answers)
            return;

        _evaluator.NamesOf = c => c.Target == connection.Target ? answers.SelectMany(answer => answer.Names) : [];
        // A later fragment has no port, and is useless without the first.
        if (IpPacket.Read(denied.Frame) is { Fragment.Offset: > 0 }
            || _evaluator.Evaluate(podPolicies, PolicyDirection.Egress, connection).Rule?.Domain is not null)
            _batch.Packets.AddRange(FramesOf(denied, pod).Select(frame => DnsFlows.Resend(pod.Watched.Port, frame)));
    }

    private IEnumerable<ReadOnlyMemory<byte>> FramesOf(PacketIn packet, PodLearner? pod) =>
        IpPacket.Split(packet.Frame, pod?.Watched?.MtuBytes ?? _inputs.Latest.Bridge.Configured!.MtuBytes, ++_fragmentId);

    private void OnAnswerChanged(PodLearner pod, DnsAnswer answer, AnswerChange change)
    {
        if (_isRestoring && change == AnswerChange.Set)
            return;

        recorder.Record(pod.Attachment, pod.Pod, answer, change);
        if (change is AnswerChange.Set or AnswerChange.Forgotten || !pod.Answers.Clauses.Matches(answer))
            return;

        _ = change == AnswerChange.EvictedByNames ? Statistics.EvictedByNames++ : Statistics.EvictedByAddresses++;
        Statistics.LastEviction = (_now, pod.Pod, change);
    }
}
