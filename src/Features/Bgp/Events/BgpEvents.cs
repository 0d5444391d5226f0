using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Registers the BGP event types with the node's journal.</summary>
internal sealed class BgpEvents : FeatureEvents
{
    public override string StreamKind => BgpEvent.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events
        .AddObserved("bgp-session-changed/1", BgpJson.Default.BgpSessionChanged)
        .AddObserved("bgp-routes-changed/1", BgpJson.Default.BgpRoutesChanged);
}
