namespace Fabric.Entities;

/// <summary>
/// The core's tables of br-fabric in the order a packet visits them; the value is the OpenFlow table number. Packets only go
/// to tables with higher numbers, which goto_table makes Open vSwitch enforce (OpenFlow 1.5.1, 5.1).
/// </summary>
/// <remarks>
/// The numbers appear in journalled flow text, so they never change. Features put their own tables into the gaps (<see cref="IFeatureTables"/>).
/// The tables here exist on every node: the core installs their default flows, even where only features add others. See docs/ovs-pipeline.md.
/// </remarks>
public enum PipelineTable : byte
{
    /// <summary>Identifies the packet's origin: sets the source class, the network and its conntrack zone.</summary>
    Classifier = 0,

    /// <summary>Pods send only with their own MAC and addresses, and never to a VTEP's overlay port.</summary>
    SpoofGuard = 10,

    /// <summary>Answers ARP requests and neighbor solicitations, and passes only frames addressed to the virtual MAC.</summary>
    ArpNdResponder = 20,

    /// <summary>Returns a neighbor advertisement to its sender as the answer to its solicitation.</summary>
    NdAdvertisement = 30,

    /// <summary>Looks the packet up in its network's conntrack zone.</summary>
    Conntrack = 40,

    /// <summary>Drops invalid packets.</summary>
    ConntrackState = 50,

    /// <summary>Ensures that only the client can recreate a TCP connection's lost conntrack entry.</summary>
    MidStream = 55,

    /// <summary>Admin egress rules for local pods, which NetworkPolicies can't override.</summary>
    EgressAdmin = 85,

    /// <summary>NetworkPolicy egress rules for local pods.</summary>
    EgressPolicy = 90,

    /// <summary>Drops the remaining egress traffic of isolated pods, and applies baseline rules to other pods.</summary>
    EgressDefault = 100,

    /// <summary>Chooses the output port: local pod, tunnel or gateway.</summary>
    Forward = 110,

    /// <summary>Admin ingress rules for local pods, which NetworkPolicies can't override.</summary>
    IngressAdmin = 115,

    /// <summary>NetworkPolicy ingress rules for local pods.</summary>
    IngressPolicy = 120,

    /// <summary>Drops the remaining ingress traffic of isolated pods, and applies baseline rules to other pods.</summary>
    IngressDefault = 130,

    /// <summary>Commits new connections.</summary>
    Commit = 140,

    /// <summary>Sends the packet to the port that Forward chose.</summary>
    Output = 150,
}
