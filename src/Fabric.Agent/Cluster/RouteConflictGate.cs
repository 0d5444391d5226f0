using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages.Cni;

namespace Fabric.Agent.Cluster;

/// <summary>Decides whether other programs' routes make the node unready. Lives on the event loop.</summary>
public sealed class RouteConflictGate(GatewayReconciler gateway, NodeProjection projection, NodeOptions options)
{
    /// <summary>Runtimes give this name to the interface on the pod network.</summary>
    private const string PrimaryInterface = "eth0";

    /// <summary>Why running pods are cut off; null if they are not.</summary>
    public string? Outage => Check() is { Code: (int)CniErrorCode.NotAvailableAndImpaired } fault ? fault.Reason : null;

    /// <returns>Null if no conflict makes the node unready.</returns>
    public Readiness? Check() =>
        options.RouteConflictsBlock && gateway.Conflicts is { All.IsEmpty: false } conflicts ? Evaluate(conflicts, projection.State) : null;

    private static Readiness? Evaluate(RouteConflicts conflicts, NodeState state)
    {
        var pods = state.Ports.Values.Where(port => port is { IsDesired: true, Request: { Virtual: null, UserBridge: null } request }
            && request.Attachment.IfName.Value == PrimaryInterface).SelectMany(port => port.Addresses, (_, prefix) => prefix.Address).ToList();
        // Another plugin is the pod network here, and Fabric adds only secondary interfaces.
        if (pods.Count == 0 && conflicts.HasOtherPods)
            return null;
        var blocking = conflicts.All.Where(conflict => !conflict.IsTolerable || pods.Exists(conflict.Addresses.Contains)).ToList();
        if (blocking is not [var first, .. var others])
            return null;
        var more = others.Count == 0 ? "" : $" (and {others.Count} more)";
        return new Readiness((int)(pods.Count == 0 ? CniErrorCode.NotAvailable : CniErrorCode.NotAvailableAndImpaired),
            $"{first.Effect}, because of {first.Culprit}{more}; {first.Remedy}");
    }
}
