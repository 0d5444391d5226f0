using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.DomainNames;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Reads the evidence for a diagnosis (pods, faults, connection attempts) from a node's files, even while its agent is writing.</summary>
internal static class NodeEvidenceReader
{
    /// <summary>
    /// Allows for late recording: faults are written once probes confirm them, and scans of pods' listening ports with the next flow records.
    /// </summary>
    private static readonly TimeSpan s_recordingDelay = TimeSpan.FromSeconds(30);

    /// <summary>Attempts and scans from before the range show whether a failure had already begun, and why.</summary>
    private static readonly TimeSpan s_lookBack = Attempt.MaxGap;

    /// <summary>Stands in for the node's name. Callers put the real name before each warning, which then reads "Node NAME: it …".</summary>
    private static readonly NodeName s_thisNode = new("it");

    public static async Task<PodList> ReadPodsAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var pods = await ReplayPodsAsync(history, query, cancellationToken);
        var excerpt = await JournalExcerpt.ReadAsync(EvidenceJournal.Instance, journal, query.Since, query.Until, cancellationToken);
        var hostPods = PodStateReader.HostPods(excerpt, query).Where(pod => IsWanted(pod.Name)).ToList();
        var state = hostPods.Count == 0 ? null : (await history.StateAtAsync(at: null, cancellationToken)).State;
        return new PodList([.. pods.Where(pod => IsWanted(pod.Pod))], [.. hostPods.Select(pod => NodeEnds.Of(state!, pod.Period) with { Pod = pod.Name })]);

        bool IsWanted(string? pod) => query.Namespaces.IsEmpty || pod is not null && query.Namespaces.Contains(pod.Split('/')[0]);
    }

    public static async Task<AddressList> ReadAddressesAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var at = query.Until >= await history.FirstStateTimeAsync(cancellationToken) ? new EventBound(null, query.Until) : (EventBound?)null;
        return new AddressList(LocalNodeAddresses.Of((await history.StateAtAsync(at, cancellationToken)).State.Bridge.Configured));
    }

    public static async Task<PrefixList> ReadPrefixesAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        return new PrefixList(await PrefixHistory.ReadAsync(history, query.Since, cancellationToken));
    }

    public static async Task<NodeEvidence> ReadAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var excerpt = await ReadExcerptAsync(journal, query, cancellationToken);
        var events = excerpt.Events.Select(e => (EvidenceRecorded)e.Event).ToList();
        var faults = await ReadFaultsAsync(history, excerpt, query, cancellationToken);
        return new NodeEvidence(await ReplayPodsAsync(history, query, cancellationToken), ReadLabels(journal, query), [.. faults],
            [.. events.SelectMany(e => e.Changes)], [.. events.SelectMany(e => e.Scans)])
        {
            Gaps = excerpt.DroppedUntil is { } first
                ? [EvidenceGap.Before($"its probes and changes before {Rfc3339TimeConverter.Text(first)} are no longer kept", first)] : [],
            HostChanges = [.. events.SelectMany(e => e.HostChanges ?? [])], PathLosses = [.. events.SelectMany(e => e.PathLosses ?? [])],
            FirewallDrops = [.. events.SelectMany(e => e.FirewallDrops ?? [])], BridgeDrops = [.. events.SelectMany(e => e.BridgeDrops ?? [])],
            RefusedPods = [.. events.SelectMany(e => e.RefusedPods ?? [])],
            PodStates = [.. PodStateReader.Read(excerpt)], Errors = [.. events.SelectMany(e => e.Errors ?? [])],
            Routes = [.. events.SelectMany(e => e.Routes ?? [])], Lags = [.. ReadLags(excerpt, query)],
            RouteConflicts =
                [.. events.Select(e => e.RouteConflicts).Prepend(((EvidenceState)excerpt.InitialState).RouteConflicts).OfType<RouteConflictRecord>()],
        };
    }

    public static async Task<NodeAttempts> ReadAttemptsAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        NodeAttempts? attempts = null;
        try
        {
            if (TrafficFile.PathForJournal(journal) is var path && !File.Exists(path))
                return new NodeAttempts(false, []) { Gaps = [EvidenceGap.Always("it has no flow records")] };
            attempts = ReadAttempts(path, query, cancellationToken);
            if (!query.OnlyFailed)
                return attempts;
            await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
            var excerpt = await ReadExcerptAsync(journal, query, cancellationToken);
            var faults = await ReadFaultsAsync(history, excerpt, query, cancellationToken);
            var ongoingLag = ReadLags(excerpt, query).Where(lag => lag.To is null).Select(lag => lag.ToGap());
            return attempts with { HasFaults = faults.Any(fault => fault.Kind != FaultKind.Member), Gaps = [.. attempts.Gaps, .. ongoingLag] };
        }
        catch (JournalException e)
        {
            return new NodeAttempts(false, []) { Gaps = [EvidenceGap.Always(e.Message)], Failure = attempts is null ? e : null };
        }
    }

    /// <summary>Reads the flow records that show which pods and Services a namespace has had connections with.</summary>
    public static Task<ContactList> ReadContactsAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var filter = new TrafficFilter { Namespace = query.Namespaces.FirstOrDefault() };
        try
        {
            var trafficQuery = new TrafficQuery(query.Since, query.Until, filter) { Limit = TrafficQuery.MaxLimit };
            var records = TrafficReader.Read(TrafficFile.PathForJournal(journal), s_thisNode, trafficQuery, cancellationToken).Records;
            return Task.FromResult(new ContactList([.. records.Where(record => record.Flow.Source.Kind == TrafficEndKind.Pod && filter.Matches(record))]));
        }
        catch (JournalException)
        {
            // Missing flow records are reported with the attempts.
            return Task.FromResult(new ContactList([]));
        }
    }

    public static async Task<ResolvedName> ReadNameAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var excerpt = await JournalExcerpt.ReadAsync(DnsHistory.Instance, journal, query.Since, query.Until, cancellationToken);
        var initial = ((DnsState)excerpt.InitialState).Pods.SelectMany(pod => pod.Value.All, (pod, answer) => (pod.Key, pod.Value.Pod, answer));
        var later = excerpt.Events.SelectMany(e => ((DnsAnswersChanged)e.Event).Pods)
            .SelectMany(pod => pod.Set, (pod, answer) => (pod.Attachment, pod.Pod, answer));
        List<(AttachmentId Attachment, string Pod, DnsAnswer Answer)> answers = [.. initial.Concat(later).Where(a => a.answer.Names.Contains(query.Name))];
        if (answers.Count == 0)
            return new ResolvedName([]);
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var created = (await ReplayPortsAsync(history, query, cancellationToken)).ToLookup(port => port.Attachment, port => port.Pod.Created);
        return new ResolvedName(
        [
            .. from pod in answers.GroupBy(a => (a.Pod, Created: created[a.Attachment].Max(), a.Answer.Address.IsV6), a => a.Answer)
               let newest = pod.Max(answer => answer.At)
               from byAddress in pod.GroupBy(answer => answer.Address)
               let end = byAddress.Any(answer => answer.At == newest) ? DateTimeOffset.MaxValue : byAddress.Max(answer => answer.Expires)
               select new ResolvedAddress(pod.Key.Pod, byAddress.Key, new Period(byAddress.Min(answer => answer.At), end), pod.Key.Created),
        ]);
    }

    private static async Task<JournalExcerpt> ReadExcerptAsync(string journal, EvidenceQuery query, CancellationToken cancellationToken)
    {
        return await ReadSinceAsync(query.Since - s_lookBack) is { DroppedUntil: null } whole ? whole : await ReadSinceAsync(query.Since);

        Task<JournalExcerpt> ReadSinceAsync(DateTimeOffset since) =>
            JournalExcerpt.ReadAsync(EvidenceJournal.Instance, journal, since, query.Until + s_recordingDelay, cancellationToken);
    }

    private static async Task<IEnumerable<NodeFault>> ReadFaultsAsync(
        NodeHistory history, JournalExcerpt excerpt, EvidenceQuery query, CancellationToken cancellationToken) =>
        ((EvidenceState)excerpt.InitialState).Faults.Values.Concat(excerpt.Events.SelectMany(e => ((EvidenceRecorded)e.Event).Faults))
            .GroupBy(fault => (fault.Key, fault.From), (_, versions) => versions.Last())
            .Concat(await JournalFaults.ReadAsync(history, cancellationToken))
            .Where(fault => !(fault.From > query.Until) && !(fault.To < query.Since))
            .Select(fault => fault.To > query.Until ? fault with { To = null } : fault);

    private static IEnumerable<LagRecord> ReadLags(JournalExcerpt excerpt, EvidenceQuery query) =>
        new[] { ((EvidenceState)excerpt.InitialState).Lag }.OfType<LagRecord>().Concat(excerpt.Events.SelectMany(e => ((EvidenceRecorded)e.Event).Lags ?? []))
            .GroupBy(lag => lag.From, (_, versions) => versions.Last())
            .Where(lag => !(lag.From > query.Until) && !(lag.To < query.Since))
            .Select(lag => lag.To > query.Until ? lag with { To = null } : lag);

    private static NodeAttempts ReadAttempts(string path, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var (flows, truncatedAt) = AttemptReader.Read(path, query.Since - s_lookBack, query.Until ?? DateTimeOffset.MaxValue, query.OnlyFailed,
            flow => query.Addresses.IsEmpty || query.Addresses.Contains(flow.Source.Address), cancellationToken);
        // A loss is a gap in the recording, not packet loss. With the limit 0, no flows are read.
        var onlyLosses = new TrafficQuery(query.Since, query.Until, TrafficFilter.All) { Limit = 0 };
        var gaps = TrafficReader.Read(path, s_thisNode, onlyLosses, cancellationToken).Losses.Select(GapOf).ToList();
        if (truncatedAt is { } at && at > query.Since)
            gaps.Add(EvidenceGap.Before($"its connection attempts before {Rfc3339TimeConverter.Text(at)} exceed the query limit: choose a shorter time range",
                at));
        return new NodeAttempts(true, flows) { Gaps = [.. gaps] };
    }

    private static EvidenceGap GapOf(TrafficLoss loss) => new(
        $"{loss.Description}, first at {Rfc3339TimeConverter.Text(loss.First)}, last at {Rfc3339TimeConverter.Text(loss.Last)}",
        new Period(loss.First, loss.Last), loss is { Kind: TrafficLossKind.Gap, Cause: TrafficLossCause.None } ? loss.Count : null);

    private static ImmutableArray<RecordedPod> ReadLabels(string journal, EvidenceQuery query)
    {
        try
        {
            // The file stores a running pod again once a minute, so its last entry may be from before the range.
            return [.. TrafficReader.ReadPods(TrafficFile.PathForJournal(journal), query.Since.AddMinutes(-2)).Pods];
        }
        catch (JournalException)
        {
            // Missing flow records are reported with the attempts.
            return [];
        }
    }

    private static async Task<ImmutableArray<ConnectionEnd>> ReplayPodsAsync(NodeHistory history, EvidenceQuery query, CancellationToken cancellationToken) =>
        [.. (await ReplayPortsAsync(history, query, cancellationToken)).Select(port => port.Pod)];

    private static async Task<List<(AttachmentId Attachment, ConnectionEnd Pod)>> ReplayPortsAsync(
        NodeHistory history, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var first = await history.FirstStateTimeAsync(cancellationToken);
        if (query.Until < first)
            return [];
        var state = (await history.StateAtAsync(new EventBound(null, first > query.Since ? first : query.Since), cancellationToken)).State;
        var (ports, log) = (state.Ports.ToDictionary(port => Port.Id(port.Key), port => port.Value), new PeriodLog<PersistenceId, PortState>());
        foreach (var (id, port) in ports.Where(port => port.Value.Stage == PortStage.Ready))
            log.Set(id, DateTimeOffset.MinValue, port);
        var events = history.ReadEventsAsync(state.Ordering + 1, history.Extent.LastOrdering, cancellationToken);
        await foreach (var (envelope, e) in events.TakeWhile(e => !(e.Envelope.Hlc.Time > query.Until)))
        {
            if (e is not PortEvent change)
                continue;
            var port = ports[envelope.Stream] = ports.GetValueOrDefault(envelope.Stream, PortState.Absent).Apply(change);
            if (port.Stage == PortStage.Ready != log.IsOpen(envelope.Stream))
                log.Set(envelope.Stream, envelope.Hlc.Time, port.Stage == PortStage.Ready ? [port] : []);
        }
        return
        [
            .. from entry in log.All
               let port = entry.Value
               where port.Request is { UserBridge: null } && port.Addresses.Any()
               let addresses = port.Addresses.Select(a => a.Address).OrderBy(a => a.IsV6)
               let pod = new ConnectionEnd(state.Agent?.Node, port.Request!.Pod?.ToString(), [.. addresses], entry.Period, port.Request.Virtual?.Network)
               select (port.Request!.Attachment, pod with { Created = state.PodCreationOf(port) }),
        ];
    }
}
