namespace Fabric.Messages;

/// <summary>Every event of a node journal with its manifest. A released entry is never changed; see <see cref="EventCatalog"/>.</summary>
public static class NodeEvents
{
    public static EventCatalog Catalog { get; } = WithFeatures(CoreEvents());

    private static EventCatalog WithFeatures(EventCatalog.Builder events)
    {
        foreach (var feature in InstalledFeatures.Of<FeatureEvents>())
            feature.AddNodeEvents(events);
        return events.Build();
    }

    private static EventCatalog.Builder CoreEvents() => new EventCatalog.Builder()
        .Add("attachment-requested/1", NodeEventJson.Default.AttachmentRequested)
        .Add("address-assigned/1", NodeEventJson.Default.AddressAssigned)
        .Add("ofport-assigned/1", NodeEventJson.Default.OfPortAssigned)
        .Add<PortEvent.AttachmentReady, StoredAttachmentReady>(
            StoredAttachmentReady.Manifest, StoredFormatJson.Default.StoredAttachmentReady, stored => stored.ToEvent(), StoredAttachmentReady.Of)
        .Add("link-repaired/1", NodeEventJson.Default.LinkRepaired, legacy: StoredAttachmentReady.AsLegacyFormat("linkRepairs"))
        .Add("mac-changed/1", NodeEventJson.Default.MacChanged, legacy: StoredAttachmentReady.AsLegacyFormat("newMac"))
        .Add("addresses-leased/1", NodeEventJson.Default.AddressesLeased, legacy: StoredAttachmentReady.AsLegacyFormat("lease"))
        .Add("place-changed/1", NodeEventJson.Default.UserBridgePortChanged, legacy: StoredAttachmentReady.AsLegacyFormat("userBridge"))
        .Add("chains-changed/1", NodeEventJson.Default.ChainsChanged, legacy: StoredAttachmentReady.AsLegacyFormat("chains"))
        .Add("mtu-changed/1", NodeEventJson.Default.MtuChanged, legacy: StoredAttachmentReady.AsLegacyFormat("newMtuBytes"))
        .Add("attachment-failed/1", NodeEventJson.Default.AttachmentFailed)
        .Add("attachment-orphaned/1", NodeEventJson.Default.AttachmentOrphaned)
        .Add("detach-requested/1", NodeEventJson.Default.DetachRequested)
        .Add("port-unplumbed/1", NodeEventJson.Default.PortUnplumbed)
        .Add("detach-delayed/1", NodeEventJson.Default.DetachDelayed)
        .Add("detach-retried/1", NodeEventJson.Default.DetachRetried)
        .Add("holding-released/1", NodeEventJson.Default.AllocationReleased)
        .Add("detached/1", NodeEventJson.Default.Detached)
        .Add("pool-opened/1", NodeEventJson.Default.PoolOpened)
        .Add("pool-closed/1", NodeEventJson.Default.PoolClosed)
        .Add("pool-block-added/1", NodeEventJson.Default.BlockAdded)
        .Add("pool-block-removed/1", NodeEventJson.Default.BlockRemoved)
        .Add("address-allocated/1", NodeEventJson.Default.AddressAllocated, isDetail: true)
        .Add("address-released/1", NodeEventJson.Default.AddressReleased, isDetail: true)
        .Add("bridge-configured/1", NodeEventJson.Default.BridgeConfigured)
        .Add("ofport-taken/1", NodeEventJson.Default.OfPortTaken, isDetail: true)
        .Add("ofport-freed/1", NodeEventJson.Default.OfPortFreed, isDetail: true)
        .Add("tunnel-opened/1", NodeEventJson.Default.TunnelOpened)
        .Add("tunnel-opened/2", NodeEventJson.Default.TunnelOpened, FormatLevel.Relays)
        .Add("tunnel-closed/1", NodeEventJson.Default.TunnelClosed)
        .Add("network-joined/1", NodeEventJson.Default.NetworkJoined)
        .Add("network-left/1", NodeEventJson.Default.NetworkLeft)
        .Add("flows-changed/1", NodeEventJson.Default.FlowsChanged, isDetail: true)
        .Add("flows-reprogrammed/1", NodeEventJson.Default.FlowsReprogrammed, isDetail: true)
        .Add("drift-found/1", NodeEventJson.Default.DriftFound, isDetail: true)
        .Add("foreign-groups-found/1", NodeEventJson.Default.ForeignGroupsFound, isDetail: true)
        .Add("foreign-ports-found/1", NodeEventJson.Default.ForeignPortsFound, isDetail: true)
        .Add("history-gap/1", NodeEventJson.Default.HistoryGap, isDetail: true)
        .Add("agent-started/1", NodeEventJson.Default.AgentStarted)
        .Add("agent-stopped/1", NodeEventJson.Default.AgentStopped)
        .Add("clock-stepped/1", NodeEventJson.Default.ClockStepped, isDetail: true)
        .Add("pod-cidrs-adopted/1", NodeEventJson.Default.PodCidrsAdopted)
        .Add("pod-cidrs-withdrawn/1", NodeEventJson.Default.PodCidrsWithdrawn)
        .Add("attachments-stranded/1", NodeEventJson.Default.AttachmentsStranded)
        .Add("removed-from-cluster/1", NodeEventJson.Default.RemovedFromCluster)
        .Add("rejoined-cluster/1", NodeEventJson.Default.RejoinedCluster)
        .Add("drain-changed/1", NodeEventJson.Default.DrainChanged)
        .Add("peer-path-changed/1", NodeEventJson.Default.PeerPathChanged)
        .Add("switch-lost/1", NodeEventJson.Default.SwitchLost)
        .Add("switch-recovered/1", NodeEventJson.Default.SwitchRecovered)
        .Add("journal-replaced/1", NodeEventJson.Default.JournalReplaced)
        .Add("journal-unwritable/1", NodeEventJson.Default.JournalUnwritable)
        .Add("history-missing/1", NodeEventJson.Default.HistoryMissing)
        .Add(ObservedEventFormat.Manifest, NodeEventJson.Default.ClusterEventObserved)
        .AddAgentEvent("agent-joined/1", NodeEventJson.Default.AgentJoined, (copy, agent) => new(copy.Source, copy.SequenceNr, agent.Node))
        .AddAgentEvent("agent-unreachable/1", NodeEventJson.Default.AgentUnreachable,
            (copy, agent) => new(copy.Source, copy.SequenceNr, agent.Node, agent.UnreachableFrom))
        .AddAgentEvent("agent-reachable/1", NodeEventJson.Default.AgentReachable, (copy, agent) => new(copy.Source, copy.SequenceNr, agent.Node))
        .AddAgentEvent("agent-gone/1", NodeEventJson.Default.AgentGone,
            (copy, agent) => new(copy.Source, copy.SequenceNr, agent.Node, agent.UnreachableFrom));
}
