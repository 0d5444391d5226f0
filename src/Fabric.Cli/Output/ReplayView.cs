using System.Collections.Immutable;
using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>One event of <c>fabric replay</c>.</summary>
internal sealed record ReplayStep(EventEntry Event, ImmutableArray<string> Changes);

/// <summary>The state that a replay ended with.</summary>
internal sealed record ReplaySummary(
    long Ordering, DateTimeOffset Time, long Events, int Ports, int ReadyPorts, int Addresses, int Tunnels, int Flows, string? StoppedAt)
{
    public static ReplaySummary Of(NodeState state, long events, string? stoppedAt) => new(state.Ordering, state.Hlc.Time, events,
        state.Ports.Count, state.Ports.Values.Count(p => p.Stage == PortStage.Ready), state.Pools.Values.Sum(p => p.Allocator.Allocations.Count),
        state.Tunnels.Count + state.NetworkTunnels.Count, state.Flows.Programmed.Count, stoppedAt);
}

/// <summary>A past flow table in a private Open vSwitch.</summary>
/// <param name="Commands">Example commands that dump the flows, list the ports and trace a packet.</param>
internal sealed record ScratchSwitchInfo(
    string Folder, string Bridge, long Ordering, DateTimeOffset Time, int Ports, int Flows, ImmutableArray<int> Pids,
    ImmutableArray<string> Commands);

/// <summary>Prints the results of <c>fabric replay</c> as text.</summary>
internal static class ReplayView
{
    public static void WriteStep(ReplayedEvent replayed, DateTimeOffset now, TextOutput output)
    {
        var e = replayed.Event.Envelope;
        output.Write($"#{e.Ordering} {Humanize.Time(e.Hlc.Time, now)}  {Humanize.ShortIds($"{e.Stream}: {replayed.Event.Event.Describe()}")}\n");
        foreach (var change in replayed.Changes)
            output.Write($"    {Humanize.ShortIds(change)}\n");
    }

    public static void WriteSummary(ReplaySummary s, DateTimeOffset now, TextOutput output)
    {
        output.Write($"\nafter {s.Events} events, at #{s.Ordering} {Humanize.Time(s.Time, now)}: {s.Ports} ports ({s.ReadyPorts} ready), "
            + $"{s.Addresses} addresses held, {s.Tunnels} tunnels, {s.Flows} flows\n");
        if (s.StoppedAt is { } stop)
            output.WriteLine(stop);
    }

    public static void WriteScratchSwitch(ScratchSwitchInfo s, DateTimeOffset now, TextOutput output)
    {
        output.Write($"{s.Bridge} after event #{s.Ordering}, {Humanize.Time(s.Time, now)}: "
            + $"{s.Flows} flows, {s.Ports} ports, in {s.Folder}\n\n");
        foreach (var command in s.Commands)
            output.Write($"{command}\n");
        output.Write($"\nto stop it: fabric replay --end {s.Folder}   (or kill {string.Join(' ', s.Pids)})\n");
    }
}
