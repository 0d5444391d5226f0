using System.Net.Sockets;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>Finds out whether Cilium's agent runs on this node, or is about to.</summary>
/// <param name="stateDirectory">Cilium's directory in the host's <c>/run</c>.</param>
internal sealed class CiliumAgent(string stateDirectory, string node)
{
    /// <returns>The evidence and the remedy; null if no agent answers.</returns>
    public string? FindRunning() => Listens(Path.Combine(stateDirectory, "cilium.sock")) ? "Cilium's agent runs on this node: uninstall Cilium" : null;

    /// <summary>Finds an agent that is starting or restarting, and so has no socket.</summary>
    /// <param name="api">Null if there is none.</param>
    /// <returns>The evidence and the remedy; null if there is no such agent.</returns>
    /// <exception cref="KubernetesException">The API server does not answer.</exception>
    public async Task<string?> FindStartingAsync(IKubernetesReader? api, CancellationToken cancellationToken)
    {
        // A killed agent leaves its pid file, so the API is the better source.
        if (api is null)
        {
            var pidFile = Path.Combine(stateDirectory, "cilium.pid");
            return File.Exists(pidFile) ? $"Cilium's agent may be starting: stop it, and delete {pidFile} if that stays" : null;
        }
        var query = new ObjectQuery(LabelSelector: "k8s-app=cilium", FieldSelector: $"spec.nodeName={node}");
        return (await api.ListAsync(PodObject.Resource, query, 0, null, null, cancellationToken)).Items is [var pod, ..]
            ? $"Cilium's agent has the pod {pod.Metadata.Namespace}/{pod.Metadata.Name} on this node: uninstall Cilium" : null;
    }

    private static bool Listens(string path)
    {
        if (!File.Exists(path))
            return false;
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException e)
        {
            // Any other error, such as a full backlog, does not prove that the agent is gone.
            return e.SocketErrorCode != SocketError.ConnectionRefused;
        }
    }
}
