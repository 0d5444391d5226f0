using System.Threading.Channels;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.FlowRecords.Agent;

/// <summary>A destination of flow records. Called by one thread at a time, off the event loop.</summary>
internal interface IFlowSink : IDisposable
{
    /// <exception cref="IOException">The records were not delivered, and will be sent again.</exception>
    /// <exception cref="RecordsRefusedException">The destination has permanently rejected some or all records.</exception>
    Task SendAsync(IReadOnlyList<TrafficRecord> records, CancellationToken cancellationToken);
}

internal sealed class RecordsRefusedException(string message, long count) : Exception(message)
{
    public long Count => count;
}

/// <summary>The destination has asked for a pause before the records are sent again.</summary>
internal sealed class RetryAfterException(string message, TimeSpan delay) : IOException(message)
{
    public TimeSpan Delay => delay;
}

/// <summary>Queues records until their destination accepts them. When full, it drops new records and counts them. Thread-safe.</summary>
internal sealed class ExportQueue(FlowExportTarget target, IFlowSink sink, TimeProvider time, ILogger<ExportQueue> log)
{
    /// <summary>More than the largest batch of the recorder; about 10 MB.</summary>
    public const int Capacity = 20_000;

    public const int BatchSize = 500;

    private readonly Channel<TrafficRecord> _queue = Channel.CreateBounded<TrafficRecord>(Capacity);
    private long _sent, _dropped, _refused;

    public string Name => target.Name;

    public long Sent => Interlocked.Read(ref _sent);

    public long Dropped => Interlocked.Read(ref _dropped);

    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Why the last batch was not delivered; null if it was.</summary>
    public string? Fault { get; private set; }

    public void Add(IEnumerable<TrafficRecord> records) =>
        Interlocked.Add(ref _dropped, records.Count(record => target.Filter.Matches(record) && !_queue.Writer.TryWrite(record)));

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var owned = sink;
        var (batch, backoff) = (new List<TrafficRecord>(), new Backoff(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30)));
        while (batch.Count > 0 || await _queue.Reader.WaitToReadAsync(cancellationToken))
        {
            while (batch.Count < BatchSize && _queue.Reader.TryRead(out var record))
                batch.Add(record);
            try
            {
                await sink.SendAsync(batch, cancellationToken);
                Interlocked.Add(ref _sent, batch.Count);
                batch.Clear();
                backoff.Reset();
                Fault = null;
            }
            catch (RecordsRefusedException e)
            {
                if (Fault != e.Message)
                    log.LogWarning("{Count} flow records for {Target} are lost: {Reason}", e.Count, Name, e.Message);
                Interlocked.Add(ref _sent, batch.Count - e.Count);
                Interlocked.Add(ref _refused, e.Count);
                batch.Clear();
                backoff.Reset();
                Fault = e.Message;
            }
            catch (IOException e)
            {
                if (Fault is null)
                    log.LogWarning("flow records can't be exported to {Target}, and are queued: {Reason}", Name, e.Message);
                Fault = e.Message;
                await Task.Delay(backoff.Next() is var next && e is RetryAfterException retryAfter && retryAfter.Delay > next
                    ? retryAfter.Delay : next, time, cancellationToken);
            }
        }
    }
}
