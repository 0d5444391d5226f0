using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Reaches the agent of this machine, and those whose admin sockets the user has forwarded here.</summary>
internal sealed class SocketAccess(string adminSocket, Dictionary<NodeName, string> sockets, TimeProvider time) : IClusterAccess
{
    /// <exception cref="CommandException">An agent does not answer.</exception>
    public static async Task<SocketAccess> OpenAsync(string adminSocket, IEnumerable<string> others, TimeProvider time, CancellationToken cancellationToken)
    {
        var sockets = new Dictionary<NodeName, string>();
        foreach (var path in others.Prepend(adminSocket))
        {
            using var agent = new AgentClient(path);
            sockets[(await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken)).Answer.Node] = path;
        }
        return new SocketAccess(adminSocket, sockets, time);
    }

    public Task<string> ReadUserAsync(CancellationToken cancellationToken) =>
        Task.FromResult(LocalUser.Name);

    public IAsyncEnumerable<PlannedCapture> FollowPlansAsync(CaptureQuery query, CancellationToken cancellationToken) =>
        PlanFollower.FollowAsync(adminSocket, query, time, cancellationToken);

    public Task<string> ConnectAsync(NodeName node, CancellationToken cancellationToken) => Task.FromResult(sockets.GetValueOrDefault(node)
        ?? throw new CommandException(ExitCode.Unreachable, "its admin socket is not on this machine. Use kubectl fabric capture, or --node-socket"));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
