using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Encryption.Agent;

/// <summary>The admin route of <c>fabric encryption rotate</c>.</summary>
internal sealed class KeyRotationRoute(NodeOptions options, NodeReader reader, ClusterLink cluster, TimeProvider time) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes => [new(EncryptionFeature.RotatePath, RotateAsync) { Method = HttpMethods.Post, ChecksParameters = true }];

    private async Task RotateAsync(AdminRequest request)
    {
        var parameters = new OperationParameters(request.Query);
        var allNodes = parameters.Flag("all");
        var node = allNodes ? (NodeName?)null : parameters.Node();
        if (parameters.Fault() is { } fault)
            throw new AdminException(400, fault);
        var command = new ClusterKeys.Command.Rotate(node, $"by the operator, on node {options.NodeName}");
        var message = await reader.OnLoopAsync(() => AskAsync(command, request.Aborted), request.Aborted) switch
        {
            AskResult.Rejected rejected => throw new AdminException(404, rejected.Reason.Message),
            AskResult.Unavailable unavailable => throw new AdminException(503, $"outcome unknown: {unavailable.Reason}. It is safe to repeat the command"),
            _ => $"{(allNodes ? "every node" : $"node {node}")} creates a new key, and deletes the old one once it is unused for --wireguard-key-overlap. "
                + "fabric mesh shows the keys",
        };
        await request.WriteAsync(new AdminOperationResult(time.GetUtcNow(), options.NodeName, message), AdminJson.Default.AdminOperationResult);
    }

    private Task<AskResult> AskAsync(ClusterKeys.Command command, CancellationToken cancellationToken) =>
        (cluster.Entities ?? throw new AdminException(503, "this node has not joined the cluster yet"))
            .Get(ClusterKeys.Stream).AskAsync(command, cancellationToken);
}
