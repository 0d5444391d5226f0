namespace Fabric.FlowRecords.Agent;

/// <summary>How often conntrack is dumped. A dump takes longer the more entries there are.</summary>
internal static class ConntrackDumpSchedule
{
    /// <summary>The maximum share of time spent on dumps, without and with a waiting query.</summary>
    private const double MaxShare = 0.02, MaxShareOfQueries = 0.1;

    /// <summary>The share of time if conntrack events are available. It is lower, as they count every connection and give closed ones' totals.</summary>
    private const double ShareWithEvents = 0.005;

    private static readonly TimeSpan s_withEvents = TimeSpan.FromSeconds(10), s_withoutEvents = TimeSpan.FromSeconds(2);

    /// <summary>Flow records are aggregated per minute, so a long-lived connection should be dumped every minute.</summary>
    private static readonly TimeSpan s_resolution = TimeSpan.FromMinutes(1);

    /// <summary>The time from the start of one dump to the next.</summary>
    /// <param name="duration">How long the last dump took.</param>
    /// <param name="isQuery">Whether a query waits for the latest counts.</param>
    public static TimeSpan Interval(TimeSpan duration, bool hasEvents, bool isQuery) => isQuery ? duration / MaxShareOfQueries
        : Max(duration / MaxShare, hasEvents ? Min(Max(s_withEvents, duration / ShareWithEvents), s_resolution) : s_withoutEvents);

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
