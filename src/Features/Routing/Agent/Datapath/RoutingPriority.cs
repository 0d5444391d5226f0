using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.Routing.Agent;

/// <summary>The flow priorities of direct routing, by table.</summary>
internal static class RoutingPriority
{
    public static class Classifier
    {
        public const ushort Refragmented = 140;
        public const ushort Direct = 130;
        public const ushort UnknownDirect = 120;
    }

    public static class Forward
    {
        public const ushort TunneledProbe = 410;
        public const ushort DirectPeer = 155;
        public const ushort DirectPrefix = 154;
    }

    public static class IngressAdmin
    {
        public const ushort Refragmented = 65_200;
    }

    public static class Output
    {
        public const ushort SizeCheck = 340;
        public const ushort DirectFromHost = 315;
    }

    public static class TunnelMtu
    {
        public const ushort Oversize = 200;
        public const ushort Fragment = 100;
    }

    internal static Reservations RoutingPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Classifier, Classifier.Refragmented, Classifier.Direct, Classifier.UnknownDirect)
        .Priorities(PipelineTable.Forward, Forward.TunneledProbe, Forward.DirectPeer, Forward.DirectPrefix)
        .Priorities(PipelineTable.IngressAdmin, IngressAdmin.Refragmented)
        .Priorities(PipelineTable.Output, Output.SizeCheck, Output.DirectFromHost)
        .Priorities(RoutingLayout.TunnelMtuTable, TunnelMtu.Oversize, TunnelMtu.Fragment);
}
