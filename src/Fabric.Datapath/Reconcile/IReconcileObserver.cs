using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Receives the reconciler's notifications for the operator. Called on the event loop; must not block or throw.</summary>
/// <remarks>Foreign flows, groups and ports are those on the bridge that Fabric did not create.</remarks>
public interface IReconcileObserver
{
    void SwitchLost(string reason);

    void SwitchRecovered(int ports, int flows, TimeSpan outage);

    void ReconcileFailed(string operation, string message);

    /// <summary>Called once when Open vSwitch rejects an object's flows, however often they are retried.</summary>
    void FlowsRefused(FlowRefusal refusal);

    /// <summary>Called when the last refused flow has been accepted or is no longer wanted.</summary>
    void RefusalsCleared();

    void DriftFound(int foreign, int missing, bool repaired);

    /// <summary>Called when ports of running pods were missing from the bridge, and have been added again.</summary>
    void PortsRestored(IReadOnlyList<AttachmentId> attachments);

    /// <summary>Called when the BFD state of a tunnel to another node changes.</summary>
    void PathChanged(BfdStatus path);

    void ForeignGroupsFound(int count, bool removed);

    /// <param name="ports">All foreign ports that exist now.</param>
    void ForeignPortsFound(IReadOnlyCollection<string> ports);
}
