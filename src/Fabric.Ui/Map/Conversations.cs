using System.Collections.Immutable;
using System.Diagnostics;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;
using Fabric.Ui.Traffic;

namespace Fabric.Ui.Map;

/// <summary>The recorded connections with their pods' names, not yet evaluated against policies. Any thread.</summary>
/// <remarks>Support bundles, and agents without flow records, have only the list of connections that policy tests use.</remarks>
internal sealed class Conversations(JournalSource journals, TrafficSource traffic)
{
    /// <summary>The lists of all nodes are too much to read for each moment of a drag.</summary>
    private static readonly TimeSpan s_fresh = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _turn = new(1);
    private ImmutableArray<Talk>? _listed;
    private long? _read;

    /// <summary>Those of the last day.</summary>
    public async Task<ImmutableArray<Talk>> OfDayAsync(CancellationToken cancellationToken) =>
        await traffic.BeforeAsync(null, TimeSpan.FromDays(1), TrafficFilter.All, cancellationToken) is { Records.IsEmpty: false } day
            ? await Task.Run(() => Of(day.Records), cancellationToken)
            : await ListedAsync(cancellationToken) ?? [];

    /// <param name="at">Null for the newest records.</param>
    /// <param name="newest">The time of the journals' newest event.</param>
    /// <returns>Null if no node records connections.</returns>
    public async Task<ImmutableArray<Talk>?> HourBeforeAsync(DateTimeOffset? at, DateTimeOffset newest, CancellationToken cancellationToken)
    {
        var hour = await traffic.HourBeforeAsync(at, cancellationToken);
        if (!hour.Records.IsEmpty)
            return await Task.Run(() => Of(hour.Records), cancellationToken);
        var end = at ?? newest;
        return await ListedAsync(cancellationToken) is { } listed ? [.. listed.Where(t => t.First <= end && t.Last >= end - MapReader.Hour)]
            : hour.Answered > 0 ? [] : null;
    }

    private async Task<ImmutableArray<Talk>?> ListedAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            if (_read is not { } read || journals.IsLive && Stopwatch.GetElapsedTime(read) > s_fresh)
            {
                // Not cancelled: the next moment of a drag needs the same lists.
                var answers = await Task.Run(() => journals.ConnectionsAsync(CancellationToken.None), cancellationToken);
                _listed = answers.IsEmpty ? null : await Task.Run(() => Named(answers), CancellationToken.None);
                _read = Stopwatch.GetTimestamp();
            }
            return _listed;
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
