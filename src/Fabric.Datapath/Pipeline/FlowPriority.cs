using Fabric.Entities;

namespace Fabric.Datapath.Pipeline;

/// <summary>The priorities of the core's flows, by table; the highest match wins (OpenFlow 1.5.1, 5.3).</summary>
/// <remarks>
/// Features declare their own. docs/ovs-pipeline.md shows how they interleave. An uplink is a host interface that connects a network to a LAN. A transit
/// pod forwards traffic in a service chain.
/// </remarks>
public static class FlowPriority
{
    /// <summary>The priority of each table's default flow. It belongs to the table's owner.</summary>
    public const ushort Default = 0;

    public static class Classifier
    {
        public const ushort UplinkTagged = 310;
        public const ushort TaggedFrame = 300;
        public const ushort HostSource = 110;
        public const ushort KnownSource = 100;
        public const ushort UplinkUntagged = 100;

        /// <summary>Below the flows for peers' pod CIDRs.</summary>
        public const ushort TransitForwarded = 90;
    }

    public static class SpoofGuard
    {
        public const ushort Overlay = 400;
        public const ushort AdvertisementToRouter = 320;
        public const ushort OwnArpNd = 310;
        public const ushort NeighbourDiscovery = 300;
        public const ushort OwnAddress = 200;

        /// <summary>This and the next are below the flow for the pod's own address.</summary>
        public const ushort TransitSourceOnNetwork = 195;

        public const ushort TransitSource = 190;
    }

    public static class ArpNdResponder
    {
        public const ushort UplinkToPod = 310;
        public const ushort DuplicateDetection = 300;
        public const ushort UplinkAnnouncement = 260;
        public const ushort OwnAddress = 250;

        /// <summary>Above all other replies, and below the drop of a pod's request for its own address.</summary>
        public const ushort TransitResolution = 240;

        public const ushort UplinkExternalAddress = 230;
        public const ushort UplinkPodAddress = 220;
        public const ushort UplinkOtherAddress = 210;
        public const ushort Reply = 200;
        public const ushort DropOtherSolicitations = 190;
        public const ushort Echo = 150;
        public const ushort UplinkExternalSource = 120;
        public const ushort UplinkSourceInBlock = 110;
        public const ushort ToRouter = 100;
        public const ushort UplinkToExternal = 90;
    }

    public static class NdAdvertisement
    {
        public const ushort Reply = 200;
    }

    public static class Conntrack
    {
        public const ushort Track = 100;
    }

    public static class ConntrackState
    {
        public const ushort Invalid = 300;
        public const ushort Tracked = 100;
    }

    public static class Forward
    {
        public const ushort ReplyToGateway = 400;

        /// <summary>Above all flows that match the destination IP.</summary>
        public const ushort TransitNextHop = 320;

        public const ushort UplinkFromExternal = 310;
        public const ushort LocalAddress = 300;
        public const ushort Routed = 290;
        public const ushort FromTunnel = 200;
        public const ushort UplinkNotLocal = 200;
        public const ushort UplinkExternalInBlock = 160;
        public const ushort Peer = 150;
        public const ushort UplinkUnusedAddress = 130;
        public const ushort ToUplink = 120;
        public const ushort UnknownInCluster = 100;
        public const ushort External = 50;
    }

    public static class Commit
    {
        public const ushort FromGateway = 200;
        public const ushort TupleReused = 150;
        public const ushort New = 100;
    }

    public static class Output
    {
        public const ushort UplinkTagged = 310;
    }

    internal static Reservations CorePriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Classifier, Classifier.UplinkTagged, Classifier.TaggedFrame, Classifier.HostSource, Classifier.KnownSource,
            Classifier.UplinkUntagged, Classifier.TransitForwarded)
        .Priorities(PipelineTable.SpoofGuard, SpoofGuard.Overlay, SpoofGuard.AdvertisementToRouter, SpoofGuard.OwnArpNd, SpoofGuard.NeighbourDiscovery,
            SpoofGuard.OwnAddress, SpoofGuard.TransitSourceOnNetwork, SpoofGuard.TransitSource)
        .Priorities(PipelineTable.ArpNdResponder, ArpNdResponder.UplinkToPod, ArpNdResponder.DuplicateDetection, ArpNdResponder.UplinkAnnouncement,
            ArpNdResponder.OwnAddress, ArpNdResponder.TransitResolution, ArpNdResponder.UplinkExternalAddress, ArpNdResponder.UplinkPodAddress,
            ArpNdResponder.UplinkOtherAddress, ArpNdResponder.Reply, ArpNdResponder.DropOtherSolicitations,
            ArpNdResponder.Echo, ArpNdResponder.UplinkExternalSource,
            ArpNdResponder.UplinkSourceInBlock, ArpNdResponder.ToRouter, ArpNdResponder.UplinkToExternal)
        .Priorities(PipelineTable.NdAdvertisement, NdAdvertisement.Reply)
        .Priorities(PipelineTable.Conntrack, Conntrack.Track)
        .Priorities(PipelineTable.ConntrackState, ConntrackState.Invalid, ConntrackState.Tracked)
        .Priorities(PipelineTable.Forward, Forward.ReplyToGateway, Forward.TransitNextHop, Forward.UplinkFromExternal, Forward.LocalAddress, Forward.Routed,
            Forward.FromTunnel, Forward.UplinkNotLocal, Forward.UplinkExternalInBlock, Forward.Peer, Forward.UplinkUnusedAddress, Forward.ToUplink,
            Forward.UnknownInCluster, Forward.External)
        .Priorities(PipelineTable.Commit, Commit.FromGateway, Commit.TupleReused, Commit.New)
        .Priorities(PipelineTable.Output, Output.UplinkTagged);
}
