using Fabric.Messages;

namespace Fabric.Policy;

internal sealed class PolicyEvents : FeatureEvents
{
    public override string StreamKind => PoliciesChanged.StreamKind;

    public override string TimelineStage => "policies";

    public override void AddNodeEvents(EventCatalog.Builder events) => events
        .AddSuperseded("policies-changed/1", PolicyJson.Default.PoliciesChanged,
            ObservedEventFormat.Of("policies-changed/1", PolicyJson.Default.PoliciesChanged))
        .Add("policies-changed/2", PolicyJson.Default.PoliciesChanged);
}
