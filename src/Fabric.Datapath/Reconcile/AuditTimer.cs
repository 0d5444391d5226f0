namespace Fabric.Datapath.Reconcile;

/// <summary>Decides when the bridge's flows are compared even if nothing had to be changed: regularly, and soon after another program changed them.</summary>
internal sealed class AuditTimer : IDisposable
{
    /// <summary>The pause before an early audit, so that many changes by another program are repaired together.</summary>
    private static readonly TimeSpan SettleFor = TimeSpan.FromMilliseconds(200);

    /// <summary>How many early audits there are between two regular ones. This limits a fight with a program that undoes each repair.</summary>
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

        // Timers ring on any thread.
        ITimer Start(TimeSpan period, Action reset) => time.CreateTimer(_ => loop.Post(_ => (reset + audit)(), null), null, period, period);
    }

    public void FlowsChangedByOthers()
    {
        if (_isEarlyDue || _earlyAudits == MaxEarlyAudits)
            return;
        _isEarlyDue = true;
        _earlyAudits++;
        _early.Change(SettleFor, Timeout.InfiniteTimeSpan);
    }

    public void Dispose()
    {
        _early.Dispose();
        _regular.Dispose();
    }
}
