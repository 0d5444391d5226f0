using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The base pipeline's ct_mark and ct_label bits. Connections outlive the agent, so this is a storage format: changing a bit's meaning requires a new
/// <see cref="Version"/>, and flushing the old connections. That also holds for the features' bits.
/// </summary>
public static class ConntrackLayout
{
    public const int Version = 1;

    /// <summary>
    /// ct_mark[0]: the connection's first packet came from the gateway. Replies must return there, so that the host can reverse kube-proxy's NAT. The
    /// bit is updated if a new connection reuses the tuple.
    /// </summary>
    public static Subfield FromGateway { get; } = OxmField.CtMark[0, 0];

    /// <summary>ct_label[0..31]: the ingress rule that accepted the connection's first packet; 0 if no rule was needed.</summary>
    public static Subfield IngressRule { get; } = OxmField.CtLabel[0, 31];

    /// <summary>ct_label[32..63]: the egress rule that accepted the connection's first packet; 0 if no rule was needed.</summary>
    public static Subfield EgressRule { get; } = OxmField.CtLabel[32, 63];
}
