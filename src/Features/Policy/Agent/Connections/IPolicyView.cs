using Fabric.Policy;

namespace Fabric.Node.Connections;

/// <summary>What flow records need of policies beyond the node's state. Lives on the event loop.</summary>
internal interface IPolicyView
{
    /// <summary>This node's pods whose labels are known.</summary>
    IEnumerable<PolicyPod> Pods { get; }

    AuditedPolicies Audited();
}
