using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.Node.Agent;

/// <summary>Passes on what the agent's parts report: to the log, to the metrics and to the journal's health.</summary>
/// <param name="metrics">Null: nothing is counted.</param>
public sealed class AgentReports(AgentLog log, JournalHealth journal, NodeMetrics? metrics = null)
    : IHostObserver, IReconcileObserver, IPlumberObserver, ICniObserver, IAdminObserver
{
    private volatile bool _hasServed;
    private string? _lastStatus;
    private string _lastFailure = "";

    /// <summary>Raised when the wall clock has stepped, so that the journal records it.</summary>
    public event Action<TimeSpan>? ClockWasSet;

    public void EntityFailed(PersistenceId id, Exception failure, bool restarts)
    {
        if (restarts)
            metrics?.ActorRestarted();
        log.Error(restarts ? $"{id} failed and is recovered from its journal" : $"{id} failed too often and stays stopped until the agent restarts",
            failure);
    }

    /// <summary>Akka's own messages, at Akka's levels.</summary>
    public void Logged(Akka.Event.LogEvent e)
    {
        var text = $"{e.LogSource}: {e.Message}";
        switch (e.LogLevel())
        {
            case Akka.Event.LogLevel.ErrorLevel:
                log.Error(text, e.Cause);
                break;
            case Akka.Event.LogLevel.WarningLevel:
                log.Warn(text);
                break;
            default:
                log.Info(text);
                break;
        }
    }

    public void MailboxDeep(PersistenceId id, int depth) => log.Warn($"{depth} commands wait for {id}");

    public void AppendUnknown(PersistenceId id, string reason)
    {
        metrics?.AppendUnknown();
        journal.WriteFailed(reason);
        log.Warn($"an append to {id} has an unknown outcome: {reason}");
    }

    public void JournalDamaged(PersistenceId id, JournalException damage)
    {
        journal.FoundDamaged(damage);
        log.Warn($"{id} can't be read: {damage.Message}");
    }

    public void SnapshotFailed(PersistenceId id, string reason) => log.Warn($"the snapshot of {id} could not be stored: {reason}");

    public void ManifestUnknown(PersistenceId id, string manifest, long sequenceNr) => log.Error(
        $"event {sequenceNr} of {id} is {manifest}, which this version does not know; a newer agent has been here, install it again", null);

    public void GapOpened(PersistenceId id, string reason) => log.Warn($"{id} can't be recorded, work goes on: {reason}");

    public void GapClosed(PersistenceId id, DateTimeOffset from, DateTimeOffset to) =>
        log.Info($"{id} is recorded again; nothing is known from {from:O} to {to:O}");

    public void ClockStepped(TimeSpan by)
    {
        log.Warn($"the clock stepped by {by.TotalSeconds:+0.0;-0.0} s");
        ClockWasSet?.Invoke(by);
    }

    public void ClockAhead(PersistenceId id, TimeSpan by) =>
        log.Warn($"an event of {id} is {by.TotalSeconds:0.0} s ahead of this machine's clock; one of the two clocks is wrong");

    public void SwitchLost(string reason) => log.Warn($"Open vSwitch lost: {reason}");

    public void SwitchBack(int ports, int flows, TimeSpan outage)
    {
        _lastFailure = "";
        log.Info($"Open vSwitch in sync after {outage.TotalMilliseconds:0} ms: {ports} ports, {flows} flows");
    }

    public void PassFailed(string operation, string message)
    {
        // A failed pass is repeated every few seconds. Log the same failure only once.
        var failure = $"{operation}: {message}";
        if (failure != _lastFailure)
            log.Warn(failure);
        _lastFailure = failure;
    }

    public void FlowsRefused(FlowRefusal refusal) => log.Warn(refusal.ToString());

    public void NoFlowsRefused() => log.Info("Open vSwitch refuses no flows any more");

    public void DriftFound(int foreign, int missing, bool repaired)
    {
        metrics?.DriftFound();
        log.Warn($"drift {(repaired ? "repaired" : "found")}: {foreign} foreign flows, {missing} missing");
    }

    public void PathChanged(BfdStatus path)
    {
        if (path.IsUp)
            log.Info($"the path to {path.Peer} is up again");
        else
            log.Warn($"the path to {path.Peer} is {path.State}: {path.Diagnostic ?? "no reason given"}");
    }

    public void ForeignGroupsFound(int count, bool removed)
    {
        metrics?.DriftFound();
        log.Warn($"{count} foreign groups on the bridge{(removed ? ", removed" : "")}");
    }

    public void ForeignPortsFound(IReadOnlyCollection<string> ports)
    {
        if (ports.Count == 0)
            log.Info("no foreign port is on the bridge any more");
        else
            log.Warn($"ports on the bridge that Fabric did not create, left alone: {string.Join(", ", ports)}");
    }

    public void RequestFailed(string path, Exception failure) => log.Error($"request {path} failed", failure);

    public void PlumbingBroke(AttachmentId attachment, Exception failure) => log.Error($"plumbing {attachment} failed unexpectedly", failure);

    public void Answered(string command, AttachmentId? attachment, CorrelationId correlation, int code, string message, TimeSpan elapsed)
    {
        metrics?.CniAnswered(command, code, elapsed);
        if (code == 0)
        {
            if (command is "STATUS" or "ADD")
                _hasServed = true;
            log.CniDone(command, attachment?.ToString() ?? "-", correlation.Value, elapsed.TotalMilliseconds);
        }
        else if (command == "STATUS" && !_hasServed)
        {
            // A runtime polls while the agent starts. Whatever delays the start logs its own warning.
            if (Interlocked.Exchange(ref _lastStatus, message) != message)
                log.Info($"CNI STATUS while starting: {message}");
        }
        else
            log.CniError(command, attachment?.ToString() ?? "-", correlation.Value, code, elapsed.TotalMilliseconds, message);
    }

    public void PeerRefused(string reason) => log.Warn($"CNI socket: a peer was refused: {reason}");

    public void PeerBroke(string reason) => log.Warn($"CNI socket: {reason}");

    public void Failed(CorrelationId correlation, Exception failure) => log.Error($"CNI call [{correlation}] failed unexpectedly", failure);
}
