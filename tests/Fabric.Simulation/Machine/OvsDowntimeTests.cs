namespace Fabric.Simulation;

/// <summary>The duration of an Open vSwitch outage, which decides when a node withdraws its routes and virtual IPs.</summary>
public sealed class OvsDowntimeTests
{
    [Fact]
    public void Each_outage_is_timed_from_its_start_whenever_it_is_read() => Seeds.Run(nameof(OvsDowntimeTests), 10, run =>
    {
        var node = new TestNode(run);
        foreach (var outage in (TimeSpan[])[TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(1)])
        {
            Assert.Null(node.Reconciler.OvsDowntime);
            run.Loop.RunFor(TimeSpan.FromMinutes(1));

            node.Machine.Switch.Stop();
            node.Until(() => !node.Reconciler.IsInSync, "the session is lost");
            run.Loop.RunFor(outage);

            // The simulated clock's resolution is 0.28 microseconds.
            Assert.Equal(outage.TotalMicroseconds, Assert.NotNull(node.Reconciler.OvsDowntime).TotalMicroseconds, tolerance: 1);
            node.Machine.Switch.Start();
            node.Until(() => node.Reconciler.IsInSync, "the session is restored");
        }
    });

    [Fact]
    public void Time_out_of_sync_before_the_disconnection_does_not_count() => Seeds.Run($"{nameof(OvsDowntimeTests)}.OutOfSync", 10, run =>
    {
        var node = new TestNode(run);
        node.Machine.Faults = new HostFaults { SwitchFails = 1 };
        node.Until(() => !node.Reconciler.IsInSync, "an audit fails");
        run.Loop.RunFor(TimeSpan.FromMinutes(1));
        Assert.Null(node.Reconciler.OvsDowntime);

        node.Machine.Switch.Stop();
        node.Until(() => node.Reconciler.OvsDowntime is not null, "the session is lost");

        Assert.Equal(TimeSpan.Zero, node.Reconciler.OvsDowntime);
    });

    [Fact]
    public void Sessions_that_end_before_a_resynchronization_are_one_outage() => Seeds.Run($"{nameof(OvsDowntimeTests)}.CrashLoop", 10, run =>
    {
        var node = new TestNode(run);
        node.Machine.Faults = new HostFaults { AnswerLost = 1 };
        node.Machine.Switch.DropSessions();
        node.Until(() => !node.Reconciler.IsInSync, "the session is lost");
        var lostAt = run.Loop.Now;

        for (var session = 0; session < 5; session++)
        {
            node.Until(() => node.Reconciler.OvsDowntime is null, "the agent reconnects");
            node.Until(() => node.Reconciler.OvsDowntime is not null, "the new session is lost");

            Assert.Equal((run.Loop.Now - lostAt).TotalMicroseconds, Assert.NotNull(node.Reconciler.OvsDowntime).TotalMicroseconds, tolerance: 1);
        }

        node.Machine.Faults = HostFaults.None;
        node.Until(() => node.Reconciler.IsInSync, "the bridge is resynchronized");
        Assert.Null(node.Reconciler.OvsDowntime);
    });
}
