using Fabric.Messages;

namespace Fabric.Encryption;

internal sealed class EncryptionEvents : FeatureEvents
{
    public override string StreamKind => EncryptionEvent.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events
        .AddObserved("encryption-changed/1", EncryptionJson.Default.EncryptionChanged, level: 3)
        .AddObserved("encryption-interrupted/1", EncryptionJson.Default.EncryptionInterrupted, level: 3);

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("keys-published/1", EncryptionJson.Default.KeysPublished, level: 3)
        .Add("keys-withdrawn/1", EncryptionJson.Default.KeysWithdrawn, level: 3)
        .Add("key-rotation-requested/1", EncryptionJson.Default.KeyRotationRequested, level: 3)
        .Add("encryption-mtu-changed/1", EncryptionJson.Default.EncryptionMtuChanged, level: 3);
}
