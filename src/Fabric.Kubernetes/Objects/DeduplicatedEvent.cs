using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>Writes a Kubernetes Event only once, even if several agents report it.</summary>
public static class DeduplicatedEvent
{
    /// <summary>Creates the Event unless it exists. Its name is derived from the object, the text and the occurrence id.</summary>
    /// <exception cref="KubernetesException">It could not be written.</exception>
    public static async Task WriteAsync(
        IKubernetesApi api, NodeName node, InvolvedObject involved, EventText content, DateTimeOffset now, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(content);
        var text = content.Text;
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{involved.Uid}/{text}{content.OccurrenceId}")).AsSpan(0, 8));
        var name = involved.Name.Length <= 200 ? involved.Name : involved.Name[..200].TrimEnd('.', '-');
        // Events about cluster-scoped objects belong in the default namespace.
        var newEvent = new EventObject(
            new ObjectMeta(string.Create(CultureInfo.InvariantCulture, $"{name}.{hash}"), involved.Namespace ?? "default"), involved, content.Reason,
            text, content.Type, new EventSource("fabric-node", node.Value), now, now, 1,
            "fabric.cni.dev/fabric-node", node.Value);
        try
        {
            await api.CreateAsync(EventObject.Resource, newEvent, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            // Another agent, or an earlier call, has already created the Event.
        }
    }
}

/// <param name="Type">Normal or Warning.</param>
/// <param name="Reason">A machine-readable reason in CamelCase.</param>
/// <param name="OccurrenceId">Distinguishes separate occurrences that have the same text.</param>
public sealed record EventText(string Type, string Reason, string Text, string OccurrenceId = "");
