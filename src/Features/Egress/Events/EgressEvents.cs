namespace Fabric.Messages;

public sealed class EgressEvents : FeatureEvents
{
    public override string StreamKind => EgressChanged.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events.AddObserved("egress-changed/1", EgressJson.Default.EgressChanged, level: 2);
}
