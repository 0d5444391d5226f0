using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A connection, and the interfaces between which it goes: so that the policies of either end can be asked.</summary>
/// <param name="Source">Null: no pod's interface that is known.</param>
/// <param name="Target">Null: the same.</param>
public sealed record JudgedEnds(PolicyConnection Connection, AttachmentId? Source, AttachmentId? Target)
{
    /// <summary>What the policies of one direction say on a node; null if that end is not there, or nothing is known about it.</summary>
    public PolicyRuling? Ask(NodeState state, PolicyDirection direction) =>
        (direction == PolicyDirection.Egress ? Source : Target) is { } end
        && state.Ports.GetValueOrDefault(end)?.Request is { Pod: { } pod } request
        && state.Policies.Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, pod.Name, request.Virtual?.Network)) is { } policies
            ? new ServiceJudge(new PolicyJudge(state.Policies), state.Bridge.Configured).Judge(policies, direction, Connection)
            : null;

    /// <summary>Why a flow table drops the connection's packets; null if it is no table of policies, or the rules would allow them.</summary>
    public PolicyRuling? Refusal(NodeState state, byte table) =>
        DirectionOf(table) is { } direction && Ask(state, direction) is { IsAllowed: false } ruling ? ruling : null;

    /// <summary>The direction that a table judges; null if it is no table of policies.</summary>
    public static PolicyDirection? DirectionOf(byte table) => table switch
    {
        > (byte)PipelineTable.EndpointDnat and < (byte)PipelineTable.Forward => PolicyDirection.Egress,
        > (byte)PipelineTable.Forward and < (byte)PipelineTable.Commit => PolicyDirection.Ingress,
        _ => null,
    };
}
