using Fabric.Datapath.Pipeline;
using Fabric.Entities;

namespace Fabric.FlowRecords.Agent;

/// <summary>The OpenFlow priorities that the flow records feature uses, by table.</summary>
internal static class FlowRecordPriority
{
    public static class Commit
    {
        /// <summary>Below the flows that commit connections.</summary>
        public const ushort IcmpError = 10;
    }

    internal static Reservations FlowRecordPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.Commit, Commit.IcmpError);
}
