using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Extensions.Logging;

namespace Fabric.FlowRecords.Agent;

/// <summary>The agent's file of flow records. A failure loses records, but never stops the agent. One thread at a time, off the event loop.</summary>
internal sealed class TrafficStore(string path, NodeName node, Retention retention, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>The write interval of an idle node, so that the next agent knows when recording stopped.</summary>
    private static readonly TimeSpan s_heartbeat = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_warningTime = TimeSpan.FromHours(1);

    private TrafficWriter? _writer;
    private RetentionClock? _clock;
    private TrafficLoss[] _unstoredLosses = [];
    private JournalException? _damage;
    private long? _writtenAt, _replacedAt;

    public string Path => path;

    /// <summary>Why the last write failed; null if it did not.</summary>
    public string? Fault { get; private set; }

    /// <summary>Whether <see cref="Trim"/> has work to do.</summary>
    public bool NeedsTrimming { get; private set; }

    /// <summary>Set for a while after the earlier records were lost.</summary>
    public string? Warning => _replacedAt is { } at && time.GetElapsedTime(at) < s_warningTime
        ? $"{path} was damaged, emptied or deleted, and the earlier records are lost: check the node's disk" : null;

    /// <summary>An empty file, which shows that a file without records is not the node's first.</summary>
    private string MarkerPath => $"{path}.created";

    /// <summary>Makes the next write replace the file, if a reader has failed because it is damaged. Can be called on any thread.</summary>
    public void Report(JournalException failure)
    {
        if (failure.IsDamage)
            Volatile.Write(ref _damage, failure);
    }

    /// <param name="losses">The time ranges in which the records are incomplete or estimated.</param>
    /// <param name="isLast">True when the agent stops.</param>
    public void Write(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses, bool isLast,
        params IReadOnlyCollection<RecordedPod> pods)
    {
        if (Interlocked.Exchange(ref _damage, null) is { } damage)
            Fail(damage);
        if (_writer?.HasMoved == true)
            Dispose();
        var isIdle = records.Count == 0 && losses.Count == 0 && pods.Count == 0 && !isLast;
        if (isIdle && _writer is not null && _writtenAt is { } at && time.GetElapsedTime(at) < s_heartbeat)
            return;
        TrafficLoss[] allLosses = [.. _unstoredLosses, .. losses];
        // The second attempt is for a file that the first has replaced.
        if (TryWrite(records, allLosses, pods) is { IsDamage: true })
            TryWrite(records, allLosses, pods);
        if (Fault is not null && records.Count > 0)
            allLosses = [.. allLosses, new TrafficLoss(node, TrafficLossKind.Store, records.Min(r => r.First), time.GetUtcNow(), records.Count)];
        _unstoredLosses = Fault is null ? [] : [.. allLosses.GroupBy(loss => (loss.Kind, loss.Cause), (_, same) => same.Aggregate((a, b) => a.Plus(b)))];
    }

    /// <summary>Does one short step of keeping the file within its limits.</summary>
    public void Trim()
    {
        try
        {
            NeedsTrimming = NeedsTrimming && _writer!.Trim(retention, _clock!.Read());
        }
        catch (JournalException e)
        {
            Fail(e);
        }
    }

    public void Dispose()
    {
        _writer?.Dispose();
        (_writer, NeedsTrimming) = (null, false);
    }

    private JournalException? TryWrite(IReadOnlyCollection<TrafficRecord> records, TrafficLoss[] losses, IReadOnlyCollection<RecordedPod> pods)
    {
        try
        {
            var writer = _writer ?? Open();
            var now = (_clock ??= new RetentionClock(time, writer.TrustedTime)).Read();
            NeedsTrimming = writer.Trim(retention, now);
            writer.Write(records, [.. losses, .. FindDowntime(writer, now.Wall)], now.Wall, pods);
            (_writtenAt, Fault) = (time.GetTimestamp(), null);
            writer.Settle(node, now);
            Mark();
            return null;
        }
        catch (JournalException e)
        {
            Fail(e);
            return e;
        }
    }

    private TrafficWriter Open()
    {
        // A file that is there, but has lost its content, may be of a release without the marker.
        if (File.Exists(path))
            Mark();
        _writer = TrafficWriter.Open(path);
        if (_writer.RecordedUntil is not null || !File.Exists(MarkerPath))
            return _writer;
        var now = time.GetUtcNow();
        _writer.Write([], [new TrafficLoss(node, TrafficLossKind.Store, now - retention.Age, now, 1) { Cause = TrafficLossCause.Damage }], now);
        _replacedAt = time.GetTimestamp();
        log.LogWarning("{Path} was damaged, emptied or deleted, and the earlier flow records are lost", path);
        return _writer;
    }

    /// <summary>The time between the previous agent's last write and this one's first.</summary>
    private TrafficLoss[] FindDowntime(TrafficWriter writer, DateTimeOffset now)
    {
        if (_writtenAt is not null || _replacedAt is not null)
            return [];
        // The previous agent's clock may have been ahead.
        var until = writer.RecordedUntil > now ? writer.TrustedTime : writer.RecordedUntil;
        return until < now ? [new TrafficLoss(node, TrafficLossKind.Gap, until.Value, now, (long)Math.Ceiling((now - until.Value).TotalSeconds))] : [];
    }

    private void Mark()
    {
        try
        {
            if (!File.Exists(MarkerPath))
                AtomicFile.Write(MarkerPath, [], AtomicFile.Private);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next write tries again, and reports a disk that can't be written.
        }
    }

    private void Fail(JournalException failure)
    {
        Dispose();
        if (Fault is null)
            log.LogWarning("flow records can't be stored, and their file is {Outcome}: {Reason}", failure.IsDamage ? "replaced" : "kept", failure.Message);
        Fault = $"they can't be stored in {path}: {failure.Reason}";
        try
        {
            if (failure.IsDamage)
                TrafficFile.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Fault = $"{path} is damaged, and can't be deleted: {e.Message}";
        }
    }
}
