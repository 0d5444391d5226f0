using Fabric.Kubernetes.Pods;

namespace Fabric.Policy.Agent;

/// <summary>The policy data that flow records need in addition to the node state. Lives on the event loop.</summary>
public interface IPolicyView
{
    /// <summary>This node's pods whose labels are known.</summary>
    IEnumerable<PodInfo> Pods { get; }

    AuditedPolicies GetAuditedPolicies();
}
