using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <summary>The priorities of the flows that intercept DNS answers, by table.</summary>
internal static class DnsPriority
{
    public static class ArpNdResponder
    {
        /// <summary>Above the flows that pass a packet on to conntrack.</summary>
        public const ushort Query = 105;
    }

    public static class DnsQuery
    {
        /// <summary>Sends a pod's TCP segment only to the agent, which checks and resends it.</summary>
        public const ushort ThrottledHeld = 210, Held = 200;

        public const ushort Pass = 100;
    }

    public static class EgressDenied
    {
        /// <summary>Copies a denied packet to the agent, which resends it if a DNS answer allows it by now.</summary>
        public const ushort Copy = 100;
    }

    public static class Output
    {
        /// <summary>Below the flows that reverse NAT.</summary>
        public const ushort Answer = 300;

        /// <summary>For pods that have no <see cref="Answer"/> flows.</summary>
        public const ushort CopiedAnswer = 290;
    }

    public static class DnsLease
    {
        /// <summary>Short-lived flows that enable interception for as long as the agent renews them.</summary>
        public const ushort Lease = 200;
    }

    public static class DnsAnswer
    {
        /// <summary>Short-lived flows that replace <see cref="Held"/> and <see cref="Copy"/> for a pod that floods the agent.</summary>
        public const ushort ThrottledHeld = 210, ThrottledCopy = 110;

        /// <summary>Sends an answer only to the agent, which delivers it after installing its flows.</summary>
        public const ushort Held = 200;

        /// <summary>Outputs non-first fragments directly, unless they are from a trusted resolver.</summary>
        public const ushort Fragment = 150;

        /// <summary>Sends an answer to the pod, and a copy to the agent.</summary>
        public const ushort Copy = 100;
    }

    public static class DnsCopy
    {
        public const ushort Copy = 200;

        /// <summary>Outputs an answer to the tunnel or the host without a copy. It is copied when it reaches its pod.</summary>
        public const ushort Transit = 100;
    }

    internal static Reservations DnsPriorities(this Reservations reservations) => reservations
        .Priorities(PipelineTable.ArpNdResponder, ArpNdResponder.Query)
        .Priorities(DnsLayout.QueryTable, DnsQuery.ThrottledHeld, DnsQuery.Held, DnsQuery.Pass)
        .Priorities(PolicyLayout.EgressDeniedTable, EgressDenied.Copy)
        .Priorities(PipelineTable.Output, Output.Answer, Output.CopiedAnswer)
        .Priorities(DnsLayout.CopyTable, DnsCopy.Copy, DnsCopy.Transit)
        .Priorities(DnsLayout.LeaseTable, DnsLease.Lease)
        .Priorities(DnsLayout.AnswerTable, DnsAnswer.ThrottledHeld, DnsAnswer.Held, DnsAnswer.Fragment, DnsAnswer.ThrottledCopy, DnsAnswer.Copy);
}
