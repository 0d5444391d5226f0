using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.Egress.Agent;

/// <summary>The flow priorities of egress IPs, by table.</summary>
internal static class EgressPriority
{
    public static class Classifier
    {
        /// <summary>Learns a flow from a peer's redirect packet, which says that an egress IP has moved to that peer.</summary>
        public const ushort Redirect = 107;
        public const ushort Reply = 105;
    }

    public static class ConntrackState
    {
        /// <summary>Drops packets that a peer sends as replies, but that conntrack does not see as replies.</summary>
        public const ushort NotReply = 250;
    }

    public static class Forward
    {
        public const ushort PeerToCluster = 220;
        public const ushort FromPeer = 210;
        public const ushort Exempt = 70;
        public const ushort FromPod = 60;
    }

    public static class EgressRedirect
    {
        /// <summary>OpenFlow's default priority.</summary>
        public const ushort Learned = 32_768;
    }

    public static class EgressAddress
    {
        public const ushort Redirected = 200;
        public const ushort EgressIp = 100;
    }

    public static class Commit
    {
        public const ushort FromPeer = 240;
    }

    public static class Output
    {
        public const ushort Reply = 310;
    }

    internal static Reservations EgressPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Classifier, Classifier.Redirect, Classifier.Reply)
        .Priorities(PipelineTable.ConntrackState, ConntrackState.NotReply)
        .Priorities(PipelineTable.Forward, Forward.PeerToCluster, Forward.FromPeer, Forward.Exempt, Forward.FromPod)
        .Priorities(EgressLayout.RedirectTable, EgressRedirect.Learned)
        .Priorities(EgressLayout.AddressTable, EgressAddress.Redirected, EgressAddress.EgressIp)
        .Priorities(PipelineTable.Commit, Commit.FromPeer)
        // These flows match the reserved tunnel keys, which no network has.
        .SharedPriority(PipelineTable.Classifier, FlowPriority.Classifier.KnownSource, otherOwner: CoreReservations.Owner)
        // The core's flow matches a provider network, and egress connections exist only on the default network.
        .SharedPriority(PipelineTable.Output, Output.Reply, otherOwner: CoreReservations.Owner);
}
