using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>The admin routes that change something. Their parameters are in the query: no request has a body.</summary>
public sealed class OperationRoutes(EventLoop loop, NodeReader reader, IClusterOperations? operations, JournalCompaction? compaction, TimeProvider time)
    : IAdminRoutes
{
    /// <summary>Shorter than the CLI's own timeout, so that the reason for a failure reaches the client.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(8);

    public IEnumerable<AdminRoute> Routes =>
    [
        ClusterRoute(AdminPaths.DrainNode, p => p.Node(), (o, node, token) => o.DrainAsync(node, true, token)),
        ClusterRoute(AdminPaths.UndrainNode, p => p.Node(), (o, node, token) => o.DrainAsync(node, false, token)),
        ClusterRoute(AdminPaths.RemoveNode, p => (Node: p.Node(), Uid: p.Text("uid"), Force: p.Flag("force")),
            (o, a, token) => o.RemoveAsync(a.Node, a.Uid, a.Force, token)),
        ClusterRoute(AdminPaths.FinalizeUpgrade, p => p, (o, _, token) => o.FinalizeUpgradeAsync(token)),
        ClusterRoute(AdminPaths.AddCidr, p => p.ClusterCidr(), (o, range, token) => o.AddCidrAsync(range, token)),
        ClusterRoute(AdminPaths.CreateNetwork, p => (Name: p.Network(), Vni: p.Vni(), Subnets: p.Subnets(), IsRouted: p.Flag("routed")),
            (o, a, token) => o.CreateNetworkAsync(a.Name, a.Vni, a.Subnets, a.IsRouted, token)),
        ClusterRoute(AdminPaths.DeleteNetwork, p => p.Network(), (o, network, token) => o.DeleteNetworkAsync(network, token)),
        Post(AdminPaths.CompactJournal, p => compaction is null ? null : p.Retention(compaction.DefaultRetention), CompactAsync),
    ];

    /// <param name="run">Called only if all parameters are valid; returns a description of the result.</param>
    private AdminRoute Post<T>(string path, Func<OperationParameters, T> parse, Func<T, CancellationToken, Task<string>> run) => new(path, async request =>
    {
        var parameters = new OperationParameters(request.Query);
        var arguments = parse(parameters);
        var done = parameters.Fault() is { } fault ? throw new AdminException(400, fault) : await run(arguments, request.Aborted);
        var node = (await reader.ReadAsync(request.Aborted)).Identity.Node;
        await request.WriteAsync(new AdminOperationResult(time.GetUtcNow(), node, done), AdminJson.Default.AdminOperationResult);
    }) { Method = HttpMethods.Post, ChecksParameters = true };

    private AdminRoute ClusterRoute<T>(
        string path, Func<OperationParameters, T> parse, Func<IClusterOperations, T, CancellationToken, Task<OperationOutcome>> run) =>
        Post(path, parse, async (arguments, cancellationToken) =>
        {
            var cluster = operations ?? throw new AdminException(503, "this agent runs without a cluster store");
            return await OnLoopAsync(token => run(cluster, arguments, token), cancellationToken) switch
            {
                OperationOutcome.Done done => done.Message,
                OperationOutcome.Refused refused =>
                    throw new AdminException(refused.Code is RejectionCode.UnknownNode or RejectionCode.UnknownNetwork ? 404 : 409, refused.Message),
                OperationOutcome.Unavailable failed => throw new AdminException(503, $"outcome unknown: {failed.Reason}. It is safe to repeat the command"),
                var other => throw new InvariantBrokenException($"unexpected outcome {other}"),
            };
        });

    /// <summary>Compacts without a deadline. The work continues if the client disconnects.</summary>
    private async Task<string> CompactAsync(Retention? retention, CancellationToken cancellationToken) => compaction is null || retention is null
        ? throw new AdminException(503, "this agent's journal can't be compacted")
        : (await loop.RunAsync(() => compaction.Run(retention, CancellationToken.None)).WaitAsync(cancellationToken)).Describe();

    private async Task<OperationOutcome> OnLoopAsync(
        Func<CancellationToken, Task<OperationOutcome>> operation, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(Deadline, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await loop.RunAsync(() => operation(linked.Token)).WaitAsync(linked.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return new OperationOutcome.Unavailable($"the cluster store did not answer within {Deadline.TotalSeconds:0} s");
        }
    }
}

/// <summary>The journal's compaction, for the admin socket.</summary>
/// <param name="DefaultRetention">The retention that applies unless the request names another one.</param>
/// <param name="Run">Called on the event loop.</param>
public sealed record JournalCompaction(Retention DefaultRetention, Func<Retention, CancellationToken, Task<CompactionReport>> Run);
