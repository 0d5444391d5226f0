using Fabric.Capture;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class CaptureEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.capture-started"] = Started(),
        ["capture-started-1"] = Started(),
        ["cluster-event-observed-1.capture-ended"] = Ended(),
        ["capture-ended-1"] = Ended(),
    };

    private static CaptureStarted Started() =>
        new("5f0c2c1e", "alice", "Deployment shop/web and Service shop/db", HasPayload: false, 60, 104_857_600)
        {
            Source = CaptureEvent.Stream(OwnNode), SequenceNr = 1,
        };

    private static CaptureEnded Ended() =>
        new("5f0c2c1e", CaptureEndReason.Stopped, ["shop/db-0"], Packets: 24, Dropped: 3) { Source = CaptureEvent.Stream(OwnNode), SequenceNr = 2 };
}
