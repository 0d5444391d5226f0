using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Finds this node's VTEP addresses in its Node object.</summary>
public static class NodeAddresses
{
    private static readonly TimeSpan ApiTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The Node object's addresses of type InternalIP, in its order.</summary>
    public static ImmutableArray<IpAddress> Of(NodeObject node) =>
    [
        .. (node.Status?.Addresses ?? []).Where(a => a.Type == "InternalIP")
            .Select(a => IpAddress.ParseOrNull(a.Address))
            .OfType<IpAddress>(),
    ];

    /// <summary>Gets the Node's addresses from the API, and selects the tunnel endpoints.</summary>
    /// <param name="isLocal">Whether an interface of this host has the address.</param>
    /// <param name="hasFallback">Whether the agent can start without an answer. If not, it waits for the API server.</param>
    /// <returns>Empty if there are none, or if the API does not answer in time; the reason is reported.</returns>
    public static async Task<ImmutableArray<IpAddress>> FindAsync(IKubernetesApi api, NodeName node, Func<IpAddress, bool> isLocal,
        bool hasFallback, ILogger log, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ApiTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var found = hasFallback
                ? await api.GetAsync(NodeObject.Resource, null, node.Value, linked.Token)
                : await WaitForNodeAsync(api, node, log, time, cancellationToken);
            var addresses = Underlay.ChooseVteps(Of(found), isLocal);
            if (addresses.IsEmpty)
                log.LogWarning("Node {Node} has no InternalIP that is an address of this machine", node);
            return addresses;
        }
        catch (KubernetesException e)
        {
            log.LogWarning("the addresses of Node {Node} can't be read: {Reason}", node, e.Message);
            return [];
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            log.LogWarning("the addresses of Node {Node} can't be read: no answer within {Seconds:0} s", node, ApiTimeout.TotalSeconds);
            return [];
        }
    }

    private static async Task<NodeObject> WaitForNodeAsync(
        IKubernetesApi api, NodeName node, ILogger log, TimeProvider time, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(10));
        while (true)
        {
            try
            {
                return await api.GetAsync(NodeObject.Resource, null, node.Value, cancellationToken);
            }
            // An API server that starts refuses requests for a moment.
            catch (KubernetesException e) when (e.IsTransient || e.Fault == ApiFault.Forbidden)
            {
                log.LogWarning("the addresses of Node {Node} can't be read yet: {Reason}", node, e.Message);
                await Task.Delay(backoff.Next(e.RetryAfter), time, cancellationToken);
            }
        }
    }
}
