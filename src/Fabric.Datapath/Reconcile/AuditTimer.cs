namespace Fabric.Datapath.Reconcile;

/// <summary>Schedules audits, which check the bridge's flows for drift: periodically, and soon after another program changes flows.</summary>
internal sealed class AuditTimer : IDisposable
{
    /// <summary>The pause before an early audit, so that many changes by another program are repaired together.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>The limit on early audits between two periodic ones. It bounds the work if another program undoes each repair.</summary>
    private const int MaxEarlyAudits = 10;

    private readonly ITimer _regular;
    private readonly ITimer _early;
    private bool _isEarlyDue;
    private int _earlyAudits;

    /// <param name="audit">Called on the loop.</param>
    public AuditTimer(TimeSpan interval, TimeProvider time, SynchronizationContext loop, Action audit)
    {
        _regular = Start(interval, () => _earlyAudits = 0);
        _early = Start(Timeout.InfiniteTimeSpan, () => _isEarlyDue = false);

        // Timer callbacks run on any thread.
        ITimer Start(TimeSpan period, Action reset) => time.CreateTimer(_ => loop.Post(_ => (reset + audit)(), null), null, period, period);
    }

    public void ScheduleEarlyAudit()
    {
        if (_isEarlyDue || _earlyAudits == MaxEarlyAudits)
            return;
        _isEarlyDue = true;
        _earlyAudits++;
        _early.Change(DebounceDelay, Timeout.InfiniteTimeSpan);
    }

    public void Dispose()
    {
        _early.Dispose();
        _regular.Dispose();
    }
}
