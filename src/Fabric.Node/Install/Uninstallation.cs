using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Features;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.State;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Install;

/// <summary>Removes everything that the agent has installed on a host.</summary>
/// <remarks>
/// Resources are identified by Fabric's marks or the agent's records, never by name alone. The state directory holds those records, so it is removed last, and
/// only if everything else is gone. An interrupted or refused run can therefore be repeated.
/// </remarks>
/// <param name="sockets">The agent's sockets. Their directory is removed too if it is then empty.</param>
/// <param name="deferredDels">The directory in which the CNI binary stores DELs while no agent answers.</param>
/// <param name="ovsDb">unix: and the absolute path of Open vSwitch's database socket.</param>
/// <param name="report">Receives a message with the outcome for each resource.</param>
public sealed class Uninstallation(
    string stateDir, ImmutableArray<string> sockets, string deferredDels, string ovsDb, Sysctl sysctl, IEnumerable<HostCleanup> features,
    TimeProvider time, Action<string> report)
{
    /// <summary>The file that identifies a directory as an agent's state directory.</summary>
    private const string MarkerFile = "node-uid";

    private const int MaxNames = 20;

    private bool _isClean;

    /// <summary>Removes the agent's changes from the Node object; null outside Kubernetes.</summary>
    public Func<Action<string>, CancellationToken, Task>? CleanNodeObjectAsync { get; init; }

    /// <param name="force">Continue even if pods are attached. They lose their network.</param>
    /// <returns>Whether nothing is left.</returns>
    /// <exception cref="IOException">Nothing was removed: pods are attached.</exception>
    /// <exception cref="SystemCallException">Nothing was removed: an agent is running.</exception>
    public async Task<bool> RunAsync(bool force, CancellationToken cancellationToken)
    {
        // The lock excludes a running agent, which would reinstall everything within a minute.
        using var stateLock = Directory.Exists(stateDir) ? FileLock.Acquire(stateDir) : null;
        using var kernel = new KernelCleanup(features);
        _isClean = true;
        await using var ovs = await OpenSwitchAsync(cancellationToken);
        var pods = WithoutDeleted(kernel.Attachments)
            .Select(a => ovs?.Pods.GetValueOrDefault(a) ?? a.ToString()).Distinct().Order(StringComparer.Ordinal).ToImmutableArray();
        if (!pods.IsEmpty && !force)
            throw new IOException($"pods are attached: {FormatNames(pods)}. Delete them, or disconnect them with --force");
        if (!pods.IsEmpty)
            report($"--force disconnects these pods: {FormatNames(pods)}");
        if (!Directory.Exists(stateDir))
            report($"{stateDir} does not exist, so the installed files are unknown; set --state-dir as for the agent");
        // Remove the CNI configuration first, because the runtime starts pods as long as it exists.
        await TryAsync(() => _isClean &= new InstalledFiles(stateDir).Remove(report, HostPaths.Read(stateDir)));
        if (ovs is not null)
            await TryAsync(() => ovs.RemoveAsync(features, report, cancellationToken));
        if (_isClean && kernel.HasGateway)
        {
            _isClean = false;
            report($"not done: the device {GatewayLayout.Device} still exists, but its bridge was not found at {ovsDb}; pass the agent's --ovs-db");
        }
        await TryAsync(() => kernel.Remove(report));
        await TryAsync(() => new SysctlBackup(stateDir, BootId.Read().ToString()).RestoreOriginals(sysctl, report));
        foreach (var feature in features)
            await TryAsync(feature.RemoveFiles);
        await TryAsync(() => RemoveIfEmpty(features.SelectMany(feature => feature.Folders)));
        if (_isClean)
            await TryAsync(RemoveDeferredDels);
        await TryAsync(RemoveSockets);
        if (CleanNodeObjectAsync is { } clean)
            await TryAsync(() => clean(report, cancellationToken));
        if (_isClean)
            await TryAsync(RemoveState);
        return _isClean;
    }

    /// <summary>Leaves out the interfaces that the runtime has deleted. The DEL of a pod's primary interface also covers its secondary ones.</summary>
    private IEnumerable<AttachmentId> WithoutDeleted(IEnumerable<AttachmentId> attachments)
    {
        var deleted = DeferredDelFiles.List(deferredDels).Select(DeferredDelFiles.Read).OfType<DeferredDel>()
            .Select(del => (del.Request.ContainerId, del.Request.IfName)).ToHashSet();
        return attachments.Where(a =>
            !deleted.Contains((a.Container.Value, a.IfName.Value)) && !deleted.Contains((a.Container.Value, PodAnnotations.PrimaryInterface)));
    }

    private void RemoveDeferredDels()
    {
        if (!Directory.Exists(deferredDels))
            return;
        Directory.Delete(deferredDels, recursive: true);
        report($"{deferredDels} removed");
    }

    private async Task<OvsCleanup?> OpenSwitchAsync(CancellationToken cancellationToken)
    {
        var socket = ovsDb["unix:".Length..];
        if (!Directory.Exists(Path.GetDirectoryName(socket)))
            return null;
        OvsCleanup? ovs = null;
        await TryAsync(async () => ovs = await OvsCleanup.OpenAsync(ovsDb, time, cancellationToken));
        return ovs;
    }

    private void RemoveSockets()
    {
        foreach (var socket in sockets.Where(File.Exists).Concat(sockets.SelectMany(UnjournalledSliceFiles.List)))
        {
            File.Delete(socket);
            report($"{socket} removed");
        }
        RemoveIfEmpty(sockets.Append(deferredDels).Select(s => Path.GetDirectoryName(s)!).Distinct());
    }

    private void RemoveIfEmpty(IEnumerable<string> directories)
    {
        foreach (var directory in directories.Where(d => Directory.Exists(d) && !Directory.EnumerateFileSystemEntries(d).Any()))
            RemoveDirectory(directory);
    }

    private void RemoveState()
    {
        if (!Directory.Exists(stateDir))
            return;
        // Without the marker file, no agent has used the directory. Only the init container's folder "runtime" and our own lock are Fabric's then.
        var hasMarker = File.Exists(Path.Combine(stateDir, MarkerFile));
        foreach (var entry in new DirectoryInfo(stateDir).EnumerateFileSystemInfos().Where(e => hasMarker || e.Name is "runtime" or "lock"))
        {
            if (entry is DirectoryInfo { LinkTarget: null } folder)
                folder.Delete(recursive: true);
            else
                entry.Delete();
        }
        RemoveIfEmpty([stateDir]);
    }

    private void RemoveDirectory(string directory)
    {
        try
        {
            Directory.Delete(directory);
            report($"{directory} removed");
        }
        catch (IOException)
        {
            report($"{directory} emptied; it is mounted here and can't be removed");
        }
    }

    private Task TryAsync(Action step) => TryAsync(() =>
    {
        step();
        return Task.CompletedTask;
    });

    /// <summary>Runs one step. Its failure does not prevent the remaining steps.</summary>
    private async Task TryAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException or NetlinkException or NftablesException)
        {
            _isClean = false;
            report($"not done: {e.Message}");
        }
    }

    private static string FormatNames(ImmutableArray<string> pods) =>
        string.Join(", ", pods.Take(MaxNames)) + (pods.Length > MaxNames ? $" and {pods.Length - MaxNames} more" : "");
}
