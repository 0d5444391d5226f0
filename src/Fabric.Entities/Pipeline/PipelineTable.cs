namespace Fabric.Entities;

/// <summary>
/// The tables of br-fabric in the order a packet visits them; the value is the OpenFlow table number. Packets only go
/// to tables with higher numbers, which goto_table makes Open vSwitch enforce (OpenFlow 1.5.1, 5.1).
/// </summary>
/// <remarks>
/// Numbers stand ten apart, so that a table can be put between two others without renumbering: the numbers appear in journalled flow text.
/// docs/ovs-pipeline.md describes the tables in use. Reserved tables hold no flows; they are named here to fix their places.
/// </remarks>
public enum PipelineTable : byte
{
    /// <summary>Where the packet comes from: sets the source class, the network and its conntrack zone.</summary>
    Classifier = 0,

    /// <summary>Pods send only with their own MAC and addresses, and never to a VTEP's overlay port.</summary>
    SpoofGuard = 10,

    /// <summary>Answers ARP and neighbour solicitations; lets only frames to the virtual MAC go on.</summary>
    ArpNdResponder = 20,

    /// <summary>Returns a neighbor advertisement to its sender as the answer to its solicitation.</summary>
    NdAdvertisement = 30,

    /// <summary>Looks the packet up in its network's conntrack zone.</summary>
    Conntrack = 40,

    /// <summary>Which ports of the node are Services', for its pods.</summary>
    NodePort = 45,

    /// <summary>Drops invalid packets.</summary>
    ConntrackState = 50,

    /// <summary>Changes the source port of a pod's connection that clashes with another one after DNAT.</summary>
    SourcePort = 52,

    /// <summary>Lets a TCP connection that the tracker has lost begin anew only from its own client.</summary>
    MidStream = 55,

    /// <summary>Knows connections to Services. Packets of established ones go on translated.</summary>
    ServiceConntrack = 57,

    /// <summary>Which endpoint a client had last, of Services that keep it. Open vSwitch adds these flows itself.</summary>
    ServiceAffinity = 60,

    /// <summary>Chooses an endpoint by the frontend's select group.</summary>
    ServiceLoadBalance = 70,

    /// <summary>Translates to the endpoint that a client keeps.</summary>
    EndpointDnat = 80,

    /// <summary>Looks translated packets up in their network's conntrack zone; pods that reach themselves get them back.</summary>
    EndpointConntrack = 82,

    /// <summary>Leads the host's and outside clients' connections on after they have got another source, and the host's answers back.</summary>
    ServiceSource = 84,

    /// <summary>Rules that no namespace can overrule, for connections that pods of this node begin.</summary>
    EgressAdmin = 85,

    /// <summary>What NetworkPolicies allow pods of this node to begin.</summary>
    EgressPolicy = 90,

    /// <summary>Drops the rest of what isolated pods begin; rules for the other pods.</summary>
    EgressDefault = 100,

    /// <summary>Shows the packets that egress rules drop to features that build on policies. It forwards nothing.</summary>
    EgressDenied = 101,

    /// <summary>Chooses the way out: local pod, peer or gateway.</summary>
    Forward = 110,

    /// <summary>Rules that no namespace can overrule, for connections to pods of this node.</summary>
    IngressAdmin = 115,

    /// <summary>Which connections to pods of this node NetworkPolicies allow.</summary>
    IngressPolicy = 120,

    /// <summary>Drops all other connections to isolated pods; rules for the other pods.</summary>
    IngressDefault = 130,

    /// <summary>Commits new connections.</summary>
    Commit = 140,

    /// <summary>Sends the packet to the port that Forward chose.</summary>
    Output = 150,

    /// <summary>Hands packets that are too large for the tunnel to the host.</summary>
    TunnelMtu = 160,
}
