using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.Services.Agent;

/// <summary>The flow priorities of Services, by table.</summary>
internal static class ServicePriority
{
    public static class Classifier
    {
        public const ushort Relayed = 108;
    }

    public static class Conntrack
    {
        public const ushort NotExternal = 320;
        public const ushort HairpinFragment = 310;
        public const ushort HairpinError = 305;
        public const ushort HairpinReply = 300;
        /// <summary>For IP fragments on the userspace datapath.</summary>
        public const ushort Reorder = 260;
        /// <summary>Looks fragments and ICMP errors up in the Services' conntrack zone, without NAT.</summary>
        public const ushort LookUp = 250;
        public const ushort LookupHit = 240;
        public const ushort SourceRange = 210;
        public const ushort Frontend = 200;
        public const ushort PodToPortal = 190;
        public const ushort NodeAddress = 150;
        public const ushort FirstFragment = 145;
        public const ushort UnknownPort = 140;
    }

    public static class NodePort
    {
        public const ushort Frontend = 200;
    }

    public static class HostPort
    {
        public const ushort Mapping = 200;
        public const ushort FirstFragment = 145;
        public const ushort Track = 100;
    }

    public static class ConntrackState
    {
        public const ushort LookUp = 450;
        public const ushort RelayedReply = 420;
        public const ushort RefusedToHost = 400;
        public const ushort PortClash = 360;
        public const ushort PortLookUp = 350;
        public const ushort Refused = 150;
    }

    public static class RelaySource
    {
        public const ushort SamePeer = 100;
    }

    public static class RelayReply
    {
        public const ushort Peer = 100;
    }

    public static class SourcePort
    {
        public const ushort Change = 300;
        public const ushort Restore = 250;
        public const ushort Changed = 200;
        public const ushort Unchanged = 100;
    }

    public static class ServiceConntrack
    {
        public const ushort Invalid = 300;
        public const ushort Preexisting = 250;
        public const ushort Known = 200;
        public const ushort MidStream = 100;
    }

    public static class ServiceAffinity
    {
        public const ushort Learned = 100;
        public const ushort CurrentSeed = 60;
        public const ushort NextSeed = 50;
    }

    public static class ServiceLoadBalance
    {
        public const ushort PeerEndpoint = 230;
        public const ushort FirstPeerEndpoint = 220;
        public const ushort NoPeerEndpoint = 210;
        public const ushort Affinity = 200;
        public const ushort Choose = 100;
    }

    public static class EndpointDnat
    {
        public const ushort Endpoint = 100;
    }

    public static class EndpointConntrack
    {
        public const ushort HairpinReply = 300;
        public const ushort HairpinFragment = 210;
        public const ushort HairpinDatagram = 205;
        public const ushort Hairpin = 200;
        public const ushort MarkPeer = 195;
        public const ushort ErrorToPeer = 185;
        public const ushort ExternalToPeer = 180;
        public const ushort HostToPod = 170;
        public const ushort ErrorToHost = 165;
        public const ushort HostToHost = 160;
        public const ushort Track = 100;
    }

    public static class ServiceSource
    {
        public const ushort Error = 310;
        public const ushort Reply = 300;
        public const ushort Unsolicited = 250;
        public const ushort Refused = 200;
        public const ushort ToPeer = 150;
        public const ushort ToHost = 100;
    }

    public static class Forward
    {
        public const ushort RelayedReply = 390;
        public const ushort Refused = 350;
    }

    public static class Commit
    {
        public const ushort External = 250;
        public const ushort Refused = 235;
        public const ushort HostToService = 230;
        public const ushort ToService = 220;
        public const ushort NoLongerToService = 210;
    }

    public static class Output
    {
        public const ushort RemappedReply = 345;
        public const ushort MasqueradedReply = 330;
        public const ushort FromCluster = 326;
        public const ushort Relay = 325;
        public const ushort ServiceReply = 320;
    }

    internal static Reservations ServicePriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Classifier, Classifier.Relayed)
        .Priorities(PipelineTable.Conntrack, Conntrack.NotExternal, Conntrack.HairpinError, Conntrack.PodToPortal)
        .Priorities(PipelineTable.Conntrack, Conntrack.HairpinFragment, Conntrack.HairpinReply, Conntrack.Reorder, Conntrack.LookUp, Conntrack.LookupHit,
            Conntrack.SourceRange, Conntrack.Frontend, Conntrack.NodeAddress, Conntrack.FirstFragment, Conntrack.UnknownPort)
        .Priorities(ServiceLayout.NodePortTable, NodePort.Frontend)
        .Priorities(ServiceLayout.HostPortTable, HostPort.Mapping, HostPort.FirstFragment, HostPort.Track)
        .Priorities(PipelineTable.ConntrackState, ConntrackState.RelayedReply, ConntrackState.Refused)
        .Priorities(PipelineTable.ConntrackState, ConntrackState.LookUp, ConntrackState.RefusedToHost, ConntrackState.PortClash, ConntrackState.PortLookUp)
        .Priorities(ServiceLayout.RelaySourceTable, RelaySource.SamePeer)
        .Priorities(ServiceLayout.RelayReplyTable, RelayReply.Peer)
        .Priorities(ServiceLayout.SourcePortTable, SourcePort.Change, SourcePort.Restore, SourcePort.Changed, SourcePort.Unchanged)
        .Priorities(ServiceLayout.ConntrackTable, ServiceConntrack.Invalid, ServiceConntrack.Preexisting, ServiceConntrack.Known,
            ServiceConntrack.MidStream)
        .Priorities(ServiceLayout.AffinityTable, ServiceAffinity.Learned, ServiceAffinity.CurrentSeed, ServiceAffinity.NextSeed)
        .Priorities(ServiceLayout.LoadBalanceTable, ServiceLoadBalance.PeerEndpoint, ServiceLoadBalance.FirstPeerEndpoint,
            ServiceLoadBalance.NoPeerEndpoint, ServiceLoadBalance.Affinity, ServiceLoadBalance.Choose)
        .Priorities(ServiceLayout.EndpointDnatTable, EndpointDnat.Endpoint)
        .Priorities(ServiceLayout.EndpointConntrackTable, EndpointConntrack.HairpinReply, EndpointConntrack.HairpinFragment, EndpointConntrack.Hairpin,
            EndpointConntrack.HairpinDatagram,
            EndpointConntrack.MarkPeer, EndpointConntrack.ErrorToPeer, EndpointConntrack.HostToPod, EndpointConntrack.ExternalToPeer,
            EndpointConntrack.ErrorToHost, EndpointConntrack.HostToHost, EndpointConntrack.Track)
        .Priorities(ServiceLayout.SourceTable, ServiceSource.Error, ServiceSource.Reply, ServiceSource.Unsolicited, ServiceSource.Refused,
            ServiceSource.ToPeer, ServiceSource.ToHost)
        .Priorities(PipelineTable.Forward, Forward.RelayedReply, Forward.Refused)
        .Priorities(PipelineTable.Commit, Commit.External, Commit.Refused, Commit.HostToService, Commit.ToService, Commit.NoLongerToService)
        .Priorities(PipelineTable.Output, Output.RemappedReply, Output.MasqueradedReply,
            Output.FromCluster, Output.Relay, Output.ServiceReply);
}
