using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Install;

/// <summary>
/// Installs the CNI binary at once, and its configuration when ADD can be served.
/// </summary>
/// <remarks>
/// The configuration comes last, because it makes the node Ready, and the kubelet then starts pods. It stays when the agent stops, so pods and
/// <c>fabric-cni</c> wait for the next agent. Failed writes are reported and retried, and never stop the agent. A deleted file is restored within a minute.
/// </remarks>
/// <param name="readiness">Whether ADD can be served; asked on the event loop.</param>
public sealed class CniInstaller(
    CniInstallation desired, InstalledFiles files, string socket, Func<Readiness> readiness, WorkQueues queues, ILogger<CniInstaller> log,
    bool hasIptables = false)
    : IAgentPart, IStatusSource
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    private readonly ConflistReconciler? _conflist =
        desired.Configuration is { } path ? new ConflistReconciler(path, desired.BinDir, socket, queues.Time, log) { HasIptables = hasIptables } : null;

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("cni-files") { MaxBackoff = TimeSpan.FromSeconds(8) });
    private bool _isConfigured;
    private string? _fault;
    private string? _precedenceFault;

    /// <summary>Maps paths in the agent's container to paths on the host.</summary>
    public HostPaths? Paths { get; init; }

    /// <summary>The network name that the runtime is configured to use; empty if it uses the first file.</summary>
    public Func<string> RuntimeNetwork { get; init; } = () => "";

    /// <summary>Why pods don't get Fabric's network: something can't be written, or the runtime uses another configuration. Null if they do.</summary>
    public string? Fault => _fault ?? _precedenceFault;

    /// <summary>The files that are installed, by their paths on the host; null while one is missing. Readable from any thread.</summary>
    public string? InstalledPaths { get; private set; }

    public bool StartsBeforeRecovery => true;

    public AgentStatus AddTo(AgentStatus status) =>
        Fault is { } fault ? status.WithConditions(fault).WithObjectCondition(new("Installed", false, "NotWritten", fault))
        : InstalledPaths is { } files ? status.WithObjectCondition(new("Installed", true, "Written", files))
        : status;

    /// <summary>Keeps the files installed until cancelled. Disk access runs off the event loop.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(async token =>
    {
        var isReady = readiness().IsReady;
        return await Task.Run(() => ReconcileAsync(isReady), token);
    }, cancellationToken);

    /// <summary>Installs what can be installed now.</summary>
    /// <param name="isReady">Whether ADD can be served.</param>
    public async Task<WorkResult> ReconcileAsync(bool isReady)
    {
        try
        {
            InstallBinaries();
            // An installed configuration stays: STATUS tells the runtime when pods can't be attached for a while.
            if (!_isConfigured && !isReady)
            {
                _fault = null;
                return WorkResult.RequeueAfter(PollInterval);
            }
            if (_conflist is not null)
                await ConfigureAsync(_conflist);
            _fault = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var fault = $"the CNI plugin is not installed on the host: {e.Message}";
            if (fault != _fault)
                log.LogWarning("the CNI plugin is not installed on the host: {Reason}", e.Message);
            _fault = fault;
            InstalledPaths = null;
            return WorkResult.FailedIf(fault);
        }
        InstalledPaths = string.Join(", ", desired.Binaries.Take(1).Append(desired.Configuration).OfType<string>().Select(HostPathOf));
        return WorkResult.RequeueAfter(CheckInterval);
    }

    private async Task ConfigureAsync(ConflistReconciler list)
    {
        if (await list.ComputeUpdateAsync() is { } content)
            Replace(list, content);
        _isConfigured = true;
        var fault = CniConfigPrecedence.FindFault(list.Path, RuntimeNetwork());
        if (fault is not null && fault != _precedenceFault)
            log.LogWarning("another CNI configuration takes precedence over Fabric's: {Reason}", fault);
        else if (fault is null && _precedenceFault is not null)
            log.LogInformation("new pods get Fabric's network: no other CNI configuration takes precedence any more");
        _precedenceFault = fault;
    }

    /// <summary>Writes the conflist. If that reverts an edit, a warning is logged, and the edited file is kept under a name that runtimes ignore.</summary>
    private void Replace(ConflistReconciler list, byte[] content)
    {
        var exists = File.Exists(list.Path);
        var mode = exists ? File.GetUnixFileMode(list.Path) : AtomicFile.Readable;
        if (exists && (list.ReplacesDamaged || !list.RevertedEdits.IsEmpty)
            && File.ReadAllBytes(list.Path) is var edited && !files.IsRecorded(list.Path, edited))
        {
            var copy = list.Path + ".rejected";
            Install(copy, edited, mode);
            var cause = list.ReplacesDamaged ? "it is not a network configuration list"
                : $"the agent manages these values: {string.Join("; ", list.RevertedEdits)}";
            log.LogWarning("{File} is rewritten, and the edited file is kept as {Backup}: {Reason}", HostPathOf(list.Path), HostPathOf(copy), cause);
        }
        Install(list.Path, content, mode);
    }

    private void InstallBinaries()
    {
        if (desired.Binaries.IsEmpty)
            return;
        var binary = File.ReadAllBytes(desired.Binary);
        foreach (var path in desired.Binaries)
            Install(path, binary, AtomicFile.Executable);
        var bundledFiles = Directory.Exists(desired.ThirdPartyPluginsDir) ? Directory.GetFiles(desired.ThirdPartyPluginsDir) : [];
        foreach (var plugin in bundledFiles.Where(f => !Path.HasExtension(f)))
        {
            // Keep an existing plugin: another program or an earlier start has installed it.
            var path = Path.Combine(desired.BinDir!, Path.GetFileName(plugin));
            if (!File.Exists(path))
                Install(path, File.ReadAllBytes(plugin), AtomicFile.Executable);
        }
        if (Path.Combine(desired.BinDir!, RuntimeDirectories.Loopback) is var loopback && !File.Exists(loopback))
            Install(loopback, binary, AtomicFile.Executable);
    }

    private void Install(string path, byte[] content, UnixFileMode mode)
    {
        if (AtomicFile.IsUpToDate(path, content, mode))
            return;
        files.RecordPending(path, content);
        AtomicFile.Write(path, content, mode);
        log.LogInformation("{File} written", HostPathOf(path));
    }

    private string HostPathOf(string path) => Paths?.ToHostPath(path) ?? path;
}
