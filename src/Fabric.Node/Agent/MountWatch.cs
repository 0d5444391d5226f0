using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Node.Install;

namespace Fabric.Node.Agent;

/// <summary>Stops the agent when the host has replaced a directory or socket that it uses, so that the kubelet or systemd restarts it.</summary>
/// <remarks>
/// A bind mount keeps the old directory after the host has deleted or renamed it, as systemd does with <c>/run/openvswitch</c>. Only a new container gets the
/// new one. Mounting all of <c>/run</c> would avoid the restart, but also give the agent the container runtime's socket.
/// </remarks>
internal sealed class MountWatch(NodeOptions options, IEnumerable<WatchedPath> featurePaths, TimeProvider time) : IAgentPart
{
    private const string Outcome = "so the agent exits to be restarted";

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(2);

    public bool StartsBeforeRecovery => true;

    /// <exception cref="AgentException">A path was replaced.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string[] sockets = [options.CniSocket, options.AdminSocket];
        string[] paths = [options.OvsRunDir, options.OvsDb["unix:".Length..], options.StateDir, "/run/netns", .. sockets, .. featurePaths.Select(f => f.Path)];
        var (before, root) = (await ReadMountsAsync(cancellationToken), new HostFileSystem(""));
        paths = [.. paths.Select(path => root.Resolve(path) ?? path)];
        while (true)
        {
            var current = await ReadMountsAsync(cancellationToken);
            if (FindReplaced(paths, before, current) is { } replaced)
                throw new AgentException($"{replaced} was deleted or replaced on the host, {Outcome}");
            if (sockets.FirstOrDefault(socket => !File.Exists(socket)) is { } deleted)
                throw new AgentException($"the socket {deleted} was deleted, {Outcome}");
            before = current;
            await Task.Delay(s_interval, time, cancellationToken);
        }
    }

    /// <summary>Compares two readings of <c>/proc/self/mountinfo</c>, in which the kernel appends <c>//deleted</c> to a deleted source.</summary>
    internal static string? FindReplaced(IEnumerable<string> paths, string before, string current) =>
        before == current && !current.Contains("//deleted", StringComparison.Ordinal) ? null
        : paths.FirstOrDefault(path => HostPaths.LocationOf(path, current) is var location
            && (location != HostPaths.LocationOf(path, before) || location?.Contains("//deleted", StringComparison.Ordinal) == true));

    private static Task<string> ReadMountsAsync(CancellationToken cancellationToken) => File.ReadAllTextAsync("/proc/self/mountinfo", cancellationToken);
}
