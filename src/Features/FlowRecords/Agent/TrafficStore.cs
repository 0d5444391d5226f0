using Fabric.Actors;
using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Extensions.Logging;

namespace Fabric.FlowRecords.Agent;

/// <summary>The agent's file of flow records. A failure loses records, but never stops the agent. One thread at a time, off the event loop.</summary>
internal sealed class TrafficStore(string path, NodeName node, Retention retention, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>The write interval of an idle node, so that the next agent knows when recording stopped.</summary>
    private static readonly TimeSpan s_heartbeat = TimeSpan.FromMinutes(1);

    private TrafficWriter? _writer;
    private TrafficLoss? _pendingLoss;
    private DateTimeOffset? _writtenAt;

    public string Path => path;

    /// <summary>Why the last write failed; null if it did not.</summary>
    public string? Fault { get; private set; }

    /// <param name="losses">The time ranges in which the records are incomplete or estimated.</param>
    /// <param name="isLast">True when the agent stops.</param>
    public void Write(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses, bool isLast,
        params IReadOnlyCollection<RecordedPod> pods)
    {
        var now = time.GetUtcNow();
        if (records.Count == 0 && losses.Count == 0 && pods.Count == 0 && !isLast && Fault is null && now - _writtenAt < s_heartbeat)
            return;
        try
        {
            _writer ??= TrafficWriter.Open(path);
            var gap = _writtenAt is null && _writer.RecordedUntil is { } until && until < now
                ? new TrafficLoss(node, TrafficLossKind.Gap, until, now, (long)Math.Ceiling((now - until).TotalSeconds)) : null;
            _writer.Trim(retention, now);
            _writer.Write(records, losses.Append(gap).Append(_pendingLoss).OfType<TrafficLoss>(), now, pods);
            (_writtenAt, _pendingLoss, Fault) = (now, null, null);
        }
        catch (JournalException e)
        {
            var loss = new TrafficLoss(node, TrafficLossKind.Store, now, now, records.Count);
            _pendingLoss = records.Count == 0 ? _pendingLoss : _pendingLoss?.Plus(loss) ?? loss;
            Fail(e);
        }
    }

    public void Dispose()
    {
        _writer?.Dispose();
        _writer = null;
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
