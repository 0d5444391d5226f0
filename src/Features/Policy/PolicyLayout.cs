using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy;

/// <summary>The table and register bits of network policies (docs/ovs-pipeline.md).</summary>
public sealed class PolicyLayout : IFeatureTables
{
    /// <summary>Lets other features inspect the packets that egress rules drop. It forwards nothing.</summary>
    public const PipelineTable EgressDeniedTable = (PipelineTable)101;

    /// <summary>Sets the <see cref="ExceptionMarks"/> for a connection's peer. It forwards nothing.</summary>
    public const PipelineTable ExceptionTable = (PipelineTable)121;

    /// <summary>Limits each pod's copies of dropped packets. It forwards nothing.</summary>
    public const PipelineTable DropShareTable = (PipelineTable)131;

    /// <summary>
    /// reg7[0..15]: the round, which counts the packet's lookups in the table IngressPolicy from 0. Overlapping rules match in different rounds, and a
    /// miss resubmits the packet with the next round.
    /// </summary>
    public static Subfield IngressRound { get; } = OxmField.Registers[7][0, 15];

    /// <summary>reg7[16..31]: the same for EgressPolicy.</summary>
    public static Subfield EgressRound { get; } = OxmField.Registers[7][16, 31];

    /// <summary>reg0[20]: the connection comes from a node's address, so it is not from outside the cluster. It is set only while a rule needs it.</summary>
    public static Subfield SourceIsNode { get; } = OxmField.Registers[0][20, 20];

    /// <summary>reg0[21]: the same for its destination.</summary>
    public static Subfield TargetIsNode { get; } = OxmField.Registers[0][21, 21];

    /// <summary>reg14[0..29]: a bit for each IP block that excepts the connection's peer.</summary>
    public static Subfield ExceptionMarks { get; } = OxmField.Registers[14][0, 29];

    /// <summary>reg14[30]: the <see cref="ExceptionMarks"/> have been set for the ingress rules.</summary>
    public static Subfield HasIngressMarks { get; } = OxmField.Registers[14][30, 30];

    /// <summary>reg14[31]: the same for the egress rules.</summary>
    public static Subfield HasEgressMarks { get; } = OxmField.Registers[14][31, 31];

    /// <summary>reg15: whose exceptions <see cref="ExceptionTable"/> looks up.</summary>
    public static Subfield ExceptionScope { get; } = OxmField.Registers[15];

    public IEnumerable<FeatureTable> Tables => [new(EgressDeniedTable, "EgressDenied"), new(ExceptionTable, "PolicyException"), new(DropShareTable, "DropShare")];
}
