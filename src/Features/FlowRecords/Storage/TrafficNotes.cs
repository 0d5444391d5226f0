using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>The table <c>note</c> of a <see cref="TrafficFile"/>: for each minute, the denied connections and the losses.</summary>
internal sealed class TrafficNotes(SqliteConnection writer)
{
    /// <summary>The <c>kind</c> of the rows that count denied connections.</summary>
    private const int DenialsKind = 0;

    /// <summary>A loss's <c>kind</c> is its <see cref="TrafficLossKind"/>, plus this many times its <see cref="TrafficLossCause"/>.</summary>
    private const int CauseFactor = 100;

    /// <summary>It also has this many times its <see cref="LossScope"/>.</summary>
    public const int ScopeFactor = 10_000;

    private readonly SqliteStatement _add = writer.Prepare($"""
        INSERT INTO note VALUES(?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET
          first = min(first, ?3), last = max(last, ?4), count = iif(kind = {(int)TrafficLossKind.Sampled}, max(count, ?5), count + ?5)
        """);

    /// <summary>Reads the rows that overlap a time range in Unix milliseconds.</summary>
    public static (ImmutableArray<TrafficLoss> Losses, ImmutableArray<DeniedMinute> Denials) Read(
        SqliteConnection connection, NodeName node, long since, long until, Predicate<LossScope>? isWanted)
    {
        using var select = connection.PrepareOnce("SELECT kind, first, last, count FROM note WHERE start >= ?1 AND last >= ?2 AND first <= ?3");
        select.Bind(1, Floor(since / 1000, Minute)).Bind(2, since).Bind(3, until);
        var (losses, denials) = (new SortedDictionary<long, TrafficLoss>(), ImmutableArray.CreateBuilder<DeniedMinute>());
        while (select.Step())
        {
            var (scope, kind) = Math.DivRem(select.Int64(0), (long)ScopeFactor);
            var (first, last) = (TrafficReader.FromUnixMs(select.Int64(1)), TrafficReader.FromUnixMs(select.Int64(2)));
            var loss = new TrafficLoss(node, (TrafficLossKind)(kind % CauseFactor), first, last, select.Int64(3))
            {
                Cause = (TrafficLossCause)(kind / CauseFactor),
            };
            if (kind == DenialsKind)
                denials.Add(new DeniedMinute(loss.Last, loss.Count));
            else if (Enum.IsDefined(loss.Kind) && Enum.IsDefined(loss.Cause) && isWanted?.Invoke(new LossScope(scope)) != false)
                losses[kind] = losses.TryGetValue(kind, out var earlier) ? earlier.Plus(loss) : loss;
        }
        return ([.. losses.Values], denials.ToImmutable());
    }

    public void Add(TrafficLossKind kind, TrafficLossCause cause, LossScope scope, DateTimeOffset first, DateTimeOffset last, long count) =>
        Add((int)kind + CauseFactor * (int)cause + ScopeFactor * scope.Bits, first, last, count);

    public void AddDenials(TrafficRecord record) => Add(DenialsKind, record.First, record.Last, record.Counts.Connections);

    private void Add(long kind, DateTimeOffset first, DateTimeOffset last, long count) => _add.Bind(1, Floor(last.ToUnixTimeSeconds(), Minute))
        .Bind(2, kind).Bind(3, first.ToUnixTimeMilliseconds()).Bind(4, last.ToUnixTimeMilliseconds()).Bind(5, count).Run();
}
