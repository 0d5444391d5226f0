using Fabric.Encryption;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class EncryptionEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.encryption"] = Encryption(),
        ["encryption-changed-1"] = Encryption(),
        ["cluster-event-observed-1.encryption-interrupted"] = Interruption(),
        ["encryption-interrupted-1"] = Interruption(),
    };

    private static EncryptionChanged Encryption()
    {
        WireGuardKey own = new(1, new PublicKey(new byte[PublicKey.Bytes])), peer = new(4, new PublicKey([.. Enumerable.Repeat((byte)1, PublicKey.Bytes)]));
        return new(EncryptionMode.Strict, [own], [new EncryptionPeer(new NodeName("node-b"), "uid-b", 61_820, [peer], new SessionKeys(own.PublicKey, peer.PublicKey))],
            [new NodeName("node-c")]) { Source = EncryptionEvent.Stream(OwnNode), SequenceNr = 1, StrictSince = At };
    }

    private static EncryptionInterrupted Interruption() =>
        new("the routes into WireGuard were missing", At, [new NodeName("node-b")]) { Source = EncryptionEvent.Stream(OwnNode), SequenceNr = 2 };
}
