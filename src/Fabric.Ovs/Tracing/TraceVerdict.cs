using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>The outcome of the trace.</summary>
public abstract record TraceVerdict
{
    private TraceVerdict()
    {
    }

    /// <summary>The packet is dropped.</summary>
    /// <param name="Table">The table where it ended.</param>
    /// <param name="Flow">The flow that it ended with; null if none matched.</param>
    public sealed record Dropped(DropReason Reason, byte Table, Flow? Flow) : TraceVerdict
    {
        /// <summary>The reason in words, with the flow.</summary>
        public override string ToString() => Reason switch
        {
            DropReason.NoMatch => $"dropped: no flow of table {Table} matches",
            DropReason.ByFlow => $"dropped by {Flow}",
            DropReason.NoOutput => $"dropped: sent to no port by {Flow}",
            DropReason.SamePort => $"dropped: sent back to the port that it came from by {Flow}",
            DropReason.NoSuchPort => $"dropped: sent to a port that does not exist by {Flow}",
            DropReason.TtlExpired => $"dropped: the TTL expired at {Flow}",
            _ => $"dropped: resubmit loop at {Flow}",
        };
    }

    /// <summary>The packet is output to one or more ports.</summary>
    public sealed record Sent(ImmutableArray<TraceOutput> Outputs) : TraceVerdict
    {
        /// <summary>Each port with the packet.</summary>
        public override string ToString() => string.Join("; ", Outputs);
    }

    /// <summary>The outcome is unknown, because the tracer can't simulate a part of a flow.</summary>
    /// <param name="What">The action, or the part of the match, as ovs-ofctl writes it.</param>
    /// <param name="Flow">The flow that has it.</param>
    public sealed record Unknown(string What, Flow Flow) : TraceVerdict
    {
        /// <summary>What can't be followed, and where.</summary>
        public override string ToString() => $"unknown: {What} can't be followed, in {Flow}";
    }
}
