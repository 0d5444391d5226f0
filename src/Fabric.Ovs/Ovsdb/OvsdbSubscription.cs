using System.Threading.Channels;

namespace Fabric.Ovs.Ovsdb;

/// <summary>The events of a monitor for one reader; dispose it to stop receiving.</summary>
public sealed class OvsdbSubscription : IDisposable
{
    private readonly OvsdbMonitor _monitor;
    private readonly Channel<OvsdbMonitorEvent> _events;
    private readonly int _capacity;
    private bool _lagging;

    internal OvsdbSubscription(OvsdbMonitor monitor, int capacity)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(capacity, 2);
        _monitor = monitor;
        _capacity = capacity;
        _events = Channel.CreateBounded<OvsdbMonitorEvent>(new BoundedChannelOptions(capacity)
        {
            SingleReader = true,
            SingleWriter = true,
            FullMode = BoundedChannelFullMode.Wait,
        });
    }

    /// <summary>
    /// The events in order. It ends when this or the monitor is disposed, and with the exception when the monitor
    /// failed.
    /// </summary>
    public ChannelReader<OvsdbMonitorEvent> Events => _events.Reader;

    /// <summary>Stops receiving; events already received can still be read.</summary>
    public void Dispose()
    {
        _monitor.Remove(this);
        _events.Writer.TryComplete();
    }

    /// <summary>Queues an event without blocking. The caller holds the monitor's lock and has published the snapshot before.</summary>
    /// <remarks>
    /// <see cref="OvsdbMonitorEvent.Lagged"/> takes the queue's last free slot. Further events are dropped until it has been read, because the
    /// subscriber then reads the newer snapshot. That snapshot may already include the next event.
    /// </remarks>
    internal void Publish(OvsdbMonitorEvent monitorEvent)
    {
        var queued = _events.Reader.Count;
        if (_lagging && queued > 0)
            return;
        _lagging = queued == _capacity - 1;
        _events.Writer.TryWrite(_lagging ? new OvsdbMonitorEvent.Lagged() : monitorEvent);
    }

    internal void Complete(Exception failure) =>
        _events.Writer.TryComplete(failure is ObjectDisposedException ? null : failure);
}
