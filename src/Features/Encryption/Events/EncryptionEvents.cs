using Fabric.Messages;

namespace Fabric.Encryption;

internal sealed class EncryptionEvents : FeatureEvents
{
    public override string StreamKind => EncryptionEvent.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events
        .AddObserved("encryption-changed/1", EncryptionJson.Default.EncryptionChanged)
        .AddObserved("encryption-interrupted/1", EncryptionJson.Default.EncryptionInterrupted);

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("keys-published/1", EncryptionJson.Default.KeysPublished)
        .Add("keys-withdrawn/1", EncryptionJson.Default.KeysWithdrawn)
        .Add("key-rotation-requested/1", EncryptionJson.Default.KeyRotationRequested)
        .Add("encryption-mtu-changed/1", EncryptionJson.Default.EncryptionMtuChanged);
}
