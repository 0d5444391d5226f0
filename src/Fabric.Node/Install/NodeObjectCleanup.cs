using Fabric.Agent.Features;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Install;

/// <summary>Removes the agent's changes from the Node object.</summary>
/// <param name="isRequired">False if the user has not named an API server. On a host outside a pod, that of the store is often out of reach.</param>
internal sealed class NodeObjectCleanup(KubernetesTarget target, NodeName node, bool isRequired, IEnumerable<HostCleanup> features, TimeProvider time)
    : IDisposable
{
    // Kept between attempts, so that each one tries the next of the API server's endpoints.
    private KubernetesApi? _api;

    public void Dispose() => _api?.Dispose();

    /// <exception cref="IOException">The API can't be located, refuses, or does not answer.</exception>
    public async Task RemoveAsync(Action<string> report, CancellationToken cancellationToken)
    {
        try
        {
            var api = _api ??= KubernetesApi.Open(target, time, Random.Shared.NextDouble);
            if (await NodeObjectReconciler.RemoveConditionAsync(api, node, cancellationToken))
                report($"condition NetworkUnavailable of Node {node} removed");
            foreach (var feature in features)
                await feature.CleanNodeAsync(api, node, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            // The Node object has been deleted.
        }
        catch (KubernetesException e) when (!isRequired)
        {
            report($"Node {node} is left as it is: {e.Message}. To clean it, run this again with a kubeconfig's path as --kubernetes");
        }
        catch (KubernetesException e)
        {
            throw new IOException($"Node {node} can't be cleaned: {e.Message}. Pass a kubeconfig's path as --kubernetes, or off to leave the Node as it is", e);
        }
    }
}
