using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Forwards the components' notifications to the log, the metrics and <see cref="JournalHealth"/>.</summary>
/// <param name="metrics">Null: nothing is counted.</param>
public sealed partial class AgentTelemetry(ILoggerFactory loggers, JournalHealth journal, NodeMetrics? metrics = null)
    : IHostObserver, IReconcileObserver, IPortDriverObserver, ICniObserver, IAdminObserver
{
    private readonly ILogger _entityLog = loggers.CreateLogger<EntityHost>();
    private readonly ILogger _switchLog = loggers.CreateLogger<Reconciler>();
    private readonly ILogger _cniLog = loggers.CreateLogger<CniListener>();
    private volatile bool _hasServed;
    private string? _lastStatus;
    private string _lastFailure = "";

    /// <summary>Raised when the wall clock has stepped, so that the journal records it.</summary>
    public event Action<TimeSpan>? ClockStepDetected;

    public void EntityFailed(PersistenceId id, Exception failure, bool restarts)
    {
        if (restarts)
            metrics?.ActorRestarted();
        _entityLog.LogError(failure, "entity {Stream} failed, and {Outcome}",
            id, restarts ? "restarts from its journal" : "stays stopped after too many failures; restart the agent");
    }

    /// <summary>Akka's own messages, at Akka's levels.</summary>
    public void Logged(Akka.Event.LogEvent e)
    {
        switch (e.LogLevel())
        {
            case Akka.Event.LogLevel.ErrorLevel:
                _entityLog.LogError(e.Cause, "{Source}: {Event}", e.LogSource, e.Message);
                break;
            case Akka.Event.LogLevel.WarningLevel:
                _entityLog.LogWarning("{Source}: {Event}", e.LogSource, e.Message);
                break;
            default:
                _entityLog.LogInformation("{Source}: {Event}", e.LogSource, e.Message);
                break;
        }
    }

    public void MailboxBacklogged(PersistenceId id, int depth) =>
        _entityLog.LogWarning("{Count} commands are queued in the mailbox of {Stream}; check the node's CPU load and disk latency", depth, id);

    public void AppendOutcomeUnknown(PersistenceId id, string reason)
    {
        metrics?.AppendOutcomeUnknown();
        journal.WriteFailed(reason);
        _entityLog.LogWarning("a journal write to {Stream} may have failed; check the disk of the state directory: {Reason}", id, reason);
    }

    public void JournalDamaged(PersistenceId id, JournalException damage)
    {
        journal.RecordDamage(damage);
        _entityLog.LogWarning("stream {Stream} can't be read from the journal: {Reason}", id, damage.Message);
    }

    public void SnapshotFailed(PersistenceId id, string reason) => _entityLog.LogWarning("the snapshot of {Stream} could not be stored: {Reason}", id, reason);

    public void ManifestUnknown(PersistenceId id, string manifest,
        long sequenceNr) => _entityLog.LogError(
        "event {SequenceNr} of {Stream} is {Manifest}, which this version does not know; reinstall the newer agent that wrote it", sequenceNr, id, manifest);

    public void GapOpened(PersistenceId id, string reason) =>
        _entityLog.LogWarning("events of {Stream} can't be journalled, so its history will have a gap: {Reason}", id, reason);

    public void GapClosed(PersistenceId id, DateTimeOffset from, DateTimeOffset to) =>
        _entityLog.LogInformation("events of {Stream} are journalled again; its history has a gap from {From:O} to {To:O}", id, from, to);

    public void ClockStepped(TimeSpan offset)
    {
        _entityLog.LogWarning("the system clock stepped by {Seconds:+0.0;-0.0} s", offset.TotalSeconds);
        ClockStepDetected?.Invoke(offset);
    }

    public void ClockAhead(PersistenceId id, TimeSpan offset) =>
        _entityLog.LogWarning("an event of {Stream} is {Seconds:0.0} s ahead of this node's clock; check the nodes' time synchronization",
            id, offset.TotalSeconds);

    public void SwitchLost(string reason) => _switchLog.LogWarning("Open vSwitch is out of sync, and the agent reconnects: {Reason}", reason);

    public void SwitchRecovered(int ports, int flows, TimeSpan outage)
    {
        _lastFailure = "";
        _switchLog.LogInformation("Open vSwitch in sync after {Milliseconds:0} ms: {Ports} ports, {Flows} flows", outage.TotalMilliseconds, ports, flows);
    }

    public void ReconcileFailed(string operation, string message)
    {
        // A failed pass is repeated every few seconds. Log the same failure only once.
        var failure = $"{operation}: {message}";
        if (failure != _lastFailure)
            _switchLog.LogWarning("reconciling Open vSwitch failed, and is retried: {Operation}: {Reason}", operation, message);
        _lastFailure = failure;
    }

    public void FlowsRefused(FlowRefusal refusal) => _switchLog.LogWarning("Open vSwitch refused flows of {Kind} {Name}: {Reason}",
        refusal.Kind, refusal.Namespace is null ? refusal.Name : $"{refusal.Namespace}/{refusal.Name}", refusal.Reason);

    public void RefusalsCleared() => _switchLog.LogInformation("Open vSwitch accepts all flows again");

    public void DriftFound(int foreign, int missing, bool repaired)
    {
        metrics?.DriftFound();
        _switchLog.LogWarning("drift {Outcome}: {Foreign} foreign flows, {Missing} missing; check whether another program changes the bridge",
            repaired ? "repaired" : "found", foreign, missing);
    }

    public void PortsRestored(IReadOnlyList<AttachmentId> attachments)
    {
        const string Remedy = "unless Open vSwitch has lost its database, check whether another program changes the bridge";
        if (attachments is [var attachment])
            _switchLog.LogWarning("the missing port of {Attachment} was added again; " + Remedy, attachment);
        else
            _switchLog.LogWarning("{Count} missing pod ports were added again; " + Remedy, attachments.Count);
    }

    public void PathChanged(BfdStatus path)
    {
        if (path.IsUp)
            _switchLog.LogInformation("the tunnel to {Peer} is up again", path.Peer);
        else
            _switchLog.LogWarning("BFD reports the tunnel to {Peer} as {State}; check that node and the underlay network: {Reason}",
                path.Peer, path.State, path.Diagnostic ?? "no reason given");
    }

    public void ForeignGroupsFound(int count, bool removed)
    {
        metrics?.DriftFound();
        _switchLog.LogWarning("{Outcome} {Count} OpenFlow groups that Fabric did not create; check whether another program changes the bridge",
            removed ? "removed" : "found", count);
    }

    public void ForeignPortsFound(IReadOnlyCollection<string> ports)
    {
        if (ports.Count == 0)
            _switchLog.LogInformation("the bridge no longer has ports that Fabric did not create");
        else
            _switchLog.LogWarning("ignoring ports on the bridge that Fabric did not create: {Ports}", string.Join(", ", ports));
    }

    public void RequestFailed(string path, Exception failure) =>
        loggers.CreateLogger<AdminServer>().LogError(failure, "the admin request {Path} failed unexpectedly", path);

    public void UnexpectedFailure(AttachmentId attachment, Exception failure) =>
        _cniLog.LogError(failure, "setting up or removing the interface of {Attachment} failed unexpectedly", attachment);

    public void Answered(string command, AttachmentId? attachment, PodRef? pod, CorrelationId correlation, int code, string message, TimeSpan elapsed)
    {
        metrics?.CniAnswered(command, code, elapsed);
        if (code == 0)
        {
            if (command is "STATUS" or "ADD")
                _hasServed = true;
            LogCniDone(_cniLog, command, attachment?.ToString() ?? "-", correlation.Value, elapsed.TotalMilliseconds);
        }
        else if (command == "STATUS" && !_hasServed)
        {
            // A runtime polls while the agent starts. Whatever delays the start logs its own warning.
            if (Interlocked.Exchange(ref _lastStatus, message) != message)
                _cniLog.LogInformation("CNI STATUS while starting: {Reason}", message);
        }
        else if (pod is null)
            LogCniError(_cniLog, command, attachment?.ToString() ?? "-", correlation.Value, code, elapsed.TotalMilliseconds, message);
        else
        {
            LogPodCniError(_cniLog, command, attachment?.ToString() ?? "-", correlation.Value, $"{pod.Namespace}/{pod.Name}", code,
                elapsed.TotalMilliseconds, message);
        }
    }

    public void PeerRefused(string reason) => _cniLog.LogWarning("a client of the CNI socket was refused: {Reason}", reason);

    public void ConnectionFailed(string reason) => _cniLog.LogWarning("a connection on the CNI socket failed: {Reason}", reason);

    public void Failed(CorrelationId correlation, Exception failure) => _cniLog.LogError(failure, "CNI call [{Correlation}] failed unexpectedly", correlation);

    [LoggerMessage(1, LogLevel.Debug, "CNI {Command} {Attachment} [{Correlation}] done in {Milliseconds:0.0} ms")]
    private static partial void LogCniDone(ILogger log, string command, string attachment, string correlation, double milliseconds);

    [LoggerMessage(2, LogLevel.Warning, "CNI {Command} {Attachment} [{Correlation}] error {Code} after {Milliseconds:0.0} ms: {Reason}")]
    private static partial void LogCniError(ILogger log, string command, string attachment, string correlation, int code, double milliseconds, string reason);

    [LoggerMessage(3, LogLevel.Warning, "CNI {Command} {Attachment} [{Correlation}] for pod {Pod}: error {Code} after {Milliseconds:0.0} ms: {Reason}")]
    private static partial void LogPodCniError(
        ILogger log, string command, string attachment, string correlation, string pod, int code, double milliseconds, string reason);
}
