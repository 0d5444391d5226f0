using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Ends the pods that the cluster has given up while their node was down. That node never saw a DEL, so its journal still has them.</summary>
/// <param name="evidenceEnd">When the node's history ends.</param>
internal sealed class LostPods(EvidenceSource source, NodeName node, DateTimeOffset evidenceEnd)
{
    public async Task<T> EndInAsync<T>(T result) => result switch
    {
        PodList list => (T)(object)new PodList(await EndAsync(list.Pods)),
        NodeEvidence evidence => (T)(object)(evidence with { Pods = await EndAsync(evidence.Pods) }),
        _ => result,
    };

    private async Task<ImmutableArray<ConnectionEnd>> EndAsync(ImmutableArray<ConnectionEnd> pods)
    {
        var ended = ImmutableArray.CreateBuilder<ConnectionEnd>(pods.Length);
        foreach (var pod in pods)
        {
            var end = pod.Period.IsOpen ? WithdrawalOf(pod) ?? await DeletionOfAsync(pod) : null;
            ended.Add(end <= source.EndTime ? pod with { Period = pod.Period with { To = end.Value } } : pod);
        }
        return ended.MoveToImmutable();
    }

    /// <summary>When the cluster took the pod's address away from the node, as it does for the out-of-service taint.</summary>
    private DateTimeOffset? WithdrawalOf(ConnectionEnd pod) => source.WithdrawalsFrom(node)
        .Where(owner => owner.Until >= evidenceEnd && pod.Network is null && pod.Addresses.Any(owner.Prefix.Contains)).Min(owner => owner.Until);

    /// <summary>Kubernetes keeps no time of a deletion. It is taken to be the creation of the pod's replacement, or else the end of the history.</summary>
    private async Task<DateTimeOffset?> DeletionOfAsync(ConnectionEnd pod)
    {
        // An empty list proves nothing: the API server may not have answered.
        if (pod.Namespace is not { } ns || await source.CurrentPodsAsync(ns) is not [_, ..] current
            || current.Any(other => (other.Pod, other.Node) == (pod.Pod, node)))
            return null;
        var replacements = current.Where(other => other.Period.From > evidenceEnd && Workloads.FromPodName(other.Pod!) == Workloads.FromPodName(pod.Pod!));
        return replacements.Min(other => (DateTimeOffset?)other.Period.From) ?? evidenceEnd;
    }
}
