using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Tells a pod that waits for a bound claim which remedy applies. Lives on the event loop.</summary>
internal sealed class ClaimWaitAdvice(AllocationFollower cluster, ClusterLink link, KubernetesLink kubernetes)
{
    public string Describe(string key, ClaimBinding binding, PodRef waiting)
    {
        var (node, holder) = (binding.Node.Node, binding.Pod);
        // Two pods can't have one name, so the holder's object is gone already, and deleting the pod of that name would delete the waiting one.
        var isPredecessor = holder.Name == waiting.Name;
        var remedy = (isPredecessor, kubernetes.FindPod(waiting)?.Controller?.Kind) switch
        {
            _ when IsReplaced(binding.Node) =>
                $"that node was reinstalled. If this lasts, run fabric node remove {node} --uid {binding.Node.Uid}",
            _ when node != cluster.Self.Node && !IsAgentRunning(node) =>
                $"that node's agent is not running. Start the node or its agent{(isPredecessor ? "" : ", and delete that pod")}. Only if {node} is shut down "
                    + $"and stays so, confirm that with: kubectl taint node {node} {NodeObject.OutOfServiceTaint}=nodeshutdown:NoExecute",
            (true, _) => $"that pod is deleted, but its sandbox is not removed yet. If this lasts, check the kubelet and the container runtime on {node}",
            (_, "ReplicaSet") => "delete that pod. If both belong to one Deployment, give it one replica and the strategy Recreate",
            _ => "delete that pod, or name another claim",
        };
        return $"PodIPClaim {key} is still bound to pod {holder} (uid {holder.Uid}) on node {node}: {remedy}";
    }

    /// <summary>A leader of an earlier release leaves the bindings with a node's former installation.</summary>
    private bool IsReplaced(NodeRef node) => link.Read().Members.Any(member => member.Node == node.Node && !member.IsFormer && member.Uid != node.Uid);

    private bool IsAgentRunning(NodeName node) =>
        link.Read().Members.Any(member => member.Node == node && member is { IsFormer: false, State: not (MemberState.Unreachable or MemberState.Down) });
}
