using System.Security.Cryptography;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Records Warning Events on ovn4nfv's objects. Not thread-safe.</summary>
/// <param name="node">The node that the Events name as their source.</param>
public sealed class Ovn4nfvWarnings(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, TimeProvider time)
{
    private const string Component = "fabric-node";

    // The last reason and message by uid.
    private readonly Dictionary<string, string> _reported = new(StringComparer.Ordinal);

    /// <summary>Creates the Event, unless it repeats the object's last warning.</summary>
    /// <exception cref="KubernetesException">The Event could not be created.</exception>
    public async Task WriteAsync(Ovn4nfvObject stored, string reason, string message, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(stored);
        ArgumentNullException.ThrowIfNull(message);
        var uid = stored.Metadata.Uid!;
        var text = $"{reason}: {message}";
        if (_reported.GetValueOrDefault(uid) == text)
            return;
        // The name is deterministic, so another writer does not create a duplicate Event.
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{uid}/{text}")).AsSpan(0, 8));
        var (now, name) = (time.GetUtcNow(), stored.Metadata.Name!);
        var warning = new EventObject(
            new ObjectMeta($"{(name.Length <= 200 ? name : name[..200].TrimEnd('.', '-'))}.{hash}", stored.Metadata.Namespace),
            new InvolvedObject(kind.Resource.ApiVersion, kind.Resource.Kind, name, stored.Metadata.Namespace, uid),
            reason, message, "Warning",
            new EventSource(Component, node.Value), now, now, 1, $"fabric.cni.dev/{Component}", node.Value);
        try
        {
            await api.CreateAsync(EventObject.Resource, warning, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            // An earlier writer has already created the Event.
        }
        _reported[uid] = text;
    }

    /// <summary>Called when the object is healthy again, so that a recurrence of the problem counts as new.</summary>
    public void Forget(Ovn4nfvObject stored) => _reported.Remove(stored.Metadata.Uid!);
}
