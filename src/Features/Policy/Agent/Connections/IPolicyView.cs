using Fabric.Kubernetes.Pods;

namespace Fabric.Policy.Agent;

/// <summary>What flow records need of policies beyond the node's state. Lives on the event loop.</summary>
public interface IPolicyView
{
    /// <summary>This node's pods whose labels are known.</summary>
    IEnumerable<PodInfo> Pods { get; }

    AuditedPolicies Audited();
}
