using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>Splits the time of ADDs into their steps, by the timestamps in the agent's journal.</summary>
internal sealed class AddProfile
{
    private static readonly string[] s_steps =
    [
        "start of the binary, request",
        "address and port number",
        "veth pair and routes",
        "OVS port and flows",
        "announcement",
        "result, end of the binary",
    ];

    private readonly List<(string Container, DateTimeOffset Ended, TimeSpan Took)> _adds = [];

    public void Add(string container, DateTimeOffset ended, TimeSpan took) => _adds.Add((container, ended, took));

    public async Task ReportAsync(Results results, FabricNode node, int pods)
    {
        await using var history = await NodeHistory.OpenAsync(Path.Combine(node.StateFolder, StateDirectory.JournalName), default);
        var streams = await history.ReadEventsAsync(1, long.MaxValue, default).Where(e => e.Event is PortEvent).ToLookupAsync(e => e.Envelope.Stream);
        var samples = s_steps.Select(_ => new Samples()).ToArray();
        foreach (var (container, ended, took) in _adds)
        {
            var events = streams[Port.Id(AttachmentId.Parse($"{container}/eth0"))].ToArray();
            var ready = events.Select(e => e.Event).OfType<PortEvent.AttachmentReady>().First();
            DateTimeOffset[] times =
            [
                ended - took,
                TimeOf(events.First(e => e.Event is PortEvent.AttachmentRequested)),
                TimeOf(events.Last(e => e.Event is PortEvent.AddressAssigned or PortEvent.OfPortAssigned)),
                ready.LinkMadeAt!.Value,
                ready.ForwardingAt!.Value,
                TimeOf(events.First(e => e.Event is PortEvent.AttachmentReady)),
                ended,
            ];
            for (var step = 0; step < samples.Length; step++)
                samples[step].Add(times[step + 1] - times[step]);
        }
        foreach (var (step, times) in s_steps.Zip(samples))
            results.Add(new ResultRow($"ADD, {pods} pods: {step}", "ms", times.Median.TotalMilliseconds, times.P99.TotalMilliseconds, null, "", null));
    }

    /// <summary>The journal keeps whole milliseconds, so the middle of that millisecond is the best estimate.</summary>
    private static DateTimeOffset TimeOf(RecordedEvent e) => e.Envelope.WallTime.AddMicroseconds(500);
}
