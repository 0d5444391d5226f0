using Fabric.Datapath.Drivers;

namespace Fabric.Datapath.Reconcile;

/// <summary>Receives the reconciler's notifications for the operator. Called on the event loop; must not block or throw.</summary>
public interface IReconcileObserver
{
    void SwitchLost(string reason);

    void SwitchRecovered(int ports, int flows, TimeSpan outage);

    void ReconcileFailed(string operation, string message);

    /// <summary>Called once for a refusal, however often it is tried again.</summary>
    void FlowsRefused(FlowRefusal refusal);

    /// <summary>Called when the last refused flow has been accepted or is no longer wanted.</summary>
    void RefusalsCleared();

    void DriftFound(int foreign, int missing, bool repaired);

    void PathChanged(BfdStatus path);

    void ForeignGroupsFound(int count, bool removed);

    /// <param name="ports">All foreign ports that exist now.</param>
    void ForeignPortsFound(IReadOnlyCollection<string> ports);
}
