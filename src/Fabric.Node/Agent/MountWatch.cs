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
internal sealed class MountWatch(NodeOptions options, IEnumerable<WatchedPath> features, TimeProvider time) : IAgentPart
{
    private const string Outcome = "so the agent exits to be restarted";

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(2);

    public bool BeginsAtOnce => true;

    /// <exception cref="AgentException">A path was replaced.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string[] sockets = [options.CniSocket, options.AdminSocket];
        string[] paths = [options.OvsRunDir, options.OvsDb["unix:".Length..], options.StateDir, "/run/netns", .. sockets, .. features.Select(f => f.Path)];
        var (before, root) = (await ReadMountsAsync(cancellationToken), new HostTree(""));
        paths = [.. paths.Select(path => root.Find(path) ?? path)];
        while (true)
        {
            var now = await ReadMountsAsync(cancellationToken);
            if (FindReplaced(paths, before, now) is { } replaced)
                throw new AgentException($"{replaced} was deleted or replaced on the host, {Outcome}");
            if (sockets.FirstOrDefault(socket => !File.Exists(socket)) is { } deleted)
                throw new AgentException($"the socket {deleted} was deleted, {Outcome}");
            before = now;
            await Task.Delay(s_interval, time, cancellationToken);
        }
    }

    /// <summary>Compares two readings of <c>/proc/self/mountinfo</c>, in which the kernel appends <c>//deleted</c> to a deleted source.</summary>
    internal static string? FindReplaced(IEnumerable<string> paths, string before, string now) =>
        before == now && !now.Contains("//deleted", StringComparison.Ordinal) ? null
        : paths.FirstOrDefault(path => HostPaths.PlaceOf(path, now) is var place
            && (place != HostPaths.PlaceOf(path, before) || place?.Contains("//deleted", StringComparison.Ordinal) == true));

    private static Task<string> ReadMountsAsync(CancellationToken cancellationToken) => File.ReadAllTextAsync("/proc/self/mountinfo", cancellationToken);
}
