namespace Fabric.Datapath.Pipeline;

/// <summary>The priorities, by table; the highest match wins (OpenFlow 1.5.1, 5.3).</summary>
public static class FlowPriority
{
    /// <summary>The priority of each table's default flow.</summary>
    public const ushort Default = 0;

    public static class Classifier
    {
        internal const ushort TaggedFrame = 300;
        public const ushort Plaintext = 200;
        public const ushort Refragmented = 140;
        public const ushort Direct = 130;
        public const ushort UnknownDirect = 120;
        internal const ushort NodeIdentity = 110;
        internal const ushort EgressRedirect = 107;
        internal const ushort EgressAnswer = 105;
        internal const ushort KnownSource = 100;
    }

    internal static class SpoofGuard
    {
        internal const ushort Overlay = 400;
        internal const ushort AdvertisementToRouter = 320;
        internal const ushort OwnResolution = 310;
        internal const ushort NeighbourDiscovery = 300;
        internal const ushort OwnAddress = 200;
    }

    internal static class ArpNdResponder
    {
        internal const ushort DuplicateDetection = 300;
        internal const ushort SendersOwn = 250;
        internal const ushort Answer = 200;
        internal const ushort Unanswered = 190;
        internal const ushort Echo = 150;
        internal const ushort ToRouter = 100;
    }

    internal static class Conntrack
    {
        internal const ushort OwnFragment = 310;
        internal const ushort OwnAnswer = 300;
        internal const ushort Reorder = 260;
        internal const ushort LookUp = 250;
        internal const ushort Found = 240;
        internal const ushort SourceRange = 210;
        internal const ushort Frontend = 200;
        internal const ushort OwnAddress = 150;
        internal const ushort FirstFragment = 145;
        internal const ushort UnknownPort = 140;
        internal const ushort Track = 100;
    }

    internal static class NodePort
    {
        internal const ushort Frontend = 200;
        internal const ushort FirstFragment = 145;
        internal const ushort Track = 100;
    }

    internal static class ConntrackState
    {
        internal const ushort LookUp = 450;
        internal const ushort RefusedToHost = 400;
        internal const ushort PortClash = 360;
        internal const ushort PortLookUp = 350;
        internal const ushort Invalid = 300;
        internal const ushort NoAnswer = 250;
        internal const ushort MidStream = 200;
        internal const ushort Tracked = 100;
    }

    internal static class SourcePort
    {
        internal const ushort Change = 300;
        internal const ushort Changed = 200;
        internal const ushort Unchanged = 100;
    }

    internal static class MidStream
    {
        internal const ushort FromServer = 300;
        internal const ushort ToServer = 200;
        internal const ushort ToClient = 100;
    }

    internal static class Service
    {
        internal const ushort Invalid = 300;
        internal const ushort Former = 250;
        internal const ushort Known = 200;
        internal const ushort MidStream = 100;
        internal const ushort Choose = 100;
        internal const ushort Learned = 100;
    }

    internal static class EndpointConntrack
    {
        internal const ushort OwnAnswer = 300;
        internal const ushort OwnFragment = 210;
        internal const ushort Itself = 200;
        internal const ushort HostToOwnPod = 190;
        internal const ushort ErrorToPeer = 185;
        internal const ushort NodeToPeer = 180;
        internal const ushort OutsideToPeer = 170;
        internal const ushort ErrorToHost = 165;
        internal const ushort HostToHost = 160;
        internal const ushort Track = 100;
    }

    internal static class ServiceSource
    {
        internal const ushort Error = 310;
        internal const ushort Answer = 300;
        internal const ushort Unasked = 250;
        internal const ushort Refused = 200;
        internal const ushort ToPeer = 150;
        internal const ushort ToHost = 100;
    }

    /// <summary>Both directions' three tables. The orders and numbers of rules take the priorities below <see cref="FirstOrder"/>.</summary>
    internal static class Policy
    {
        internal const ushort HostReply = 65_100;
        internal const ushort OwnNode = 65_000;
        internal const ushort Closed = 64_000;
        internal const ushort OutsideService = 63_001;
        internal const ushort Service = 63_000;
        internal const ushort Isolated = 62_000;
        internal const ushort AllOfPort = 62_001;
        internal const ushort AllOfSubject = 62_000;
        internal const ushort FirstOrder = 60_000;
        internal const ushort Decision = 60_000;
        internal const ushort FirstRule = 100;
        internal const ushort NextRound = 1;
    }

    public static class Forward
    {
        public const ushort TunneledProbe = 410;
        internal const ushort ReplyToGateway = 400;
        internal const ushort Refused = 350;
        internal const ushort LocalAddress = 300;
        internal const ushort Routed = 290;
        internal const ushort EgressToCluster = 220;
        internal const ushort EgressOfPeer = 210;
        internal const ushort FromTunnel = 200;
        public const ushort DirectPeer = 155;
        internal const ushort Peer = 150;
        internal const ushort UnknownInCluster = 100;
        internal const ushort NotOutside = 70;
        internal const ushort EgressOfPod = 60;
        internal const ushort Outside = 50;
    }

    internal static class EgressAddress
    {
        internal const ushort Redirected = 200;
        internal const ushort Exit = 100;
    }

    internal static class Commit
    {
        internal const ushort Egress = 240;
        internal const ushort HostToService = 230;
        internal const ushort ToService = 220;
        internal const ushort NoLongerToService = 210;
        internal const ushort FromGateway = 200;
        internal const ushort TakenOver = 150;
        internal const ushort New = 100;
    }

    public static class Output
    {
        public const ushort SizeCheck = 340;
        internal const ushort AnswerToMasqueraded = 330;
        internal const ushort AnswerOfService = 320;
        public const ushort DirectOfHost = 315;
        internal const ushort AnswerToEgress = 310;
    }

    public static class TunnelMtu
    {
        public const ushort Oversize = 200;
        public const ushort Fragment = 100;
    }
}
