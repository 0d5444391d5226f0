using System.Collections.Immutable;
using System.Diagnostics;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;
using Fabric.Ui.Traffic;

namespace Fabric.Ui.Map;

/// <summary>Who has talked with whom in the last day, as the agents remember it, with the pods' names. Any thread.</summary>
internal sealed class Conversations(JournalSource journals, TrafficSource traffic)
{
    /// <summary>A day of all nodes is too much to read for each moment of a drag.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _turn = new(1);
    private ImmutableArray<Talk> _known = [];
    private long _since;

    /// <summary>Whether any node had recorded connections at the last read.</summary>
    public bool AreKnown { get; private set; } = true;

    /// <summary>All of them, none judged yet.</summary>
    public async Task<ImmutableArray<Talk>> ReadAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            if (_since != 0 && (!journals.IsLive || Stopwatch.GetElapsedTime(_since) < Fresh))
                return _known;
            var records = (await traffic.BeforeAsync(null, TimeSpan.FromDays(1), TrafficFilter.All, cancellationToken)).Records;
            // Support bundles, and agents without flow records, have the connections that policy tests use.
            var answers = records.IsEmpty ? await journals.ConnectionsAsync(cancellationToken) : [];
            _since = Stopwatch.GetTimestamp();
            (_known, AreKnown) = (records.IsEmpty ? Named(answers) : Of(records), !records.IsEmpty || !answers.IsEmpty);
            return _known;
        }
        finally
        {
            _turn.Release();
        }
    }

    private static ImmutableArray<Talk> Of(ImmutableArray<TrafficRecord> records) =>
    [
        .. from record in records
           let flow = record.Flow
           // Policies don't apply between a pod and its own node.
           where flow.Source.Node != flow.Target.Node || (flow.Source.Kind, flow.Target.Kind) is (TrafficEndKind.Pod, TrafficEndKind.Pod)
           let connection = new PolicyConnection(flow.TranslatedSource ?? flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port)
           group record by (Source: NameOf(flow.Source), Target: NameOf(flow.Target), connection, flow.Network) into same
           select new Talk(same.Key.Source, same.Key.Target, same.Key.connection, same.Key.Network, same.Min(r => r.First), same.Max(r => r.Last), null),
    ];

    private static string NameOf(TrafficEnd end) => end.Pod is null ? $"{end.Address}" : $"{end}";

    private static ImmutableArray<Talk> Named(ImmutableArray<ConnectionsAnswer> answers)
    {
        var pods = answers.SelectMany(a => a.Pods)
            .SelectMany(p => p.Addresses.Concat(p.Attachments.Values.SelectMany(a => a)).Select(a => (Address: a, Pod: p)))
            .ToLookup(p => p.Address, p => p.Pod);
        // Both ends' nodes have seen it.
        return
        [
            .. from seen in answers.SelectMany(a => a.Connections)
               group seen by (seen.Network, Connection: new PolicyConnection(seen.Source, seen.Target, seen.Protocol, seen.Port)) into same
               let first = same.Min(s => s.First)
               select new Talk(NameOf(same.Key.Connection.Source, first), NameOf(same.Key.Connection.Target, first), same.Key.Connection, same.Key.Network,
                   first, same.Max(s => s.Last), null),
        ];

        // Others may have had the pod's address before it and after it.
        string NameOf(IpAddress address, DateTimeOffset at) =>
            (pods[address].Where(p => p.First <= at).MaxBy(p => p.First) ?? pods[address].MinBy(p => p.First)) is { } pod
                ? $"{pod.Namespace}/{pod.Name}" : $"{address}";
    }
}
