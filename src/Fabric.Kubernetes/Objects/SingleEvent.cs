using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>Writes a Kubernetes Event only once, even if several agents report it.</summary>
public static class SingleEvent
{
    /// <summary>The API's limit for a note.</summary>
    private const int MaxCharacters = 1024;

    /// <summary>Creates the Event unless it exists. Its name is derived from the object, the text and the occurrence id.</summary>
    /// <exception cref="KubernetesException">It could not be written.</exception>
    public static async Task WriteAsync(
        IKubernetesApi api, NodeName node, InvolvedObject about, EventText what, DateTimeOffset now, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(what);
        var text = what.Text;
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{about.Uid}/{text}{what.Occasion}")).AsSpan(0, 8));
        var name = about.Name.Length <= 200 ? about.Name : about.Name[..200].TrimEnd('.', '-');
        // Events about cluster-scoped objects belong in the default namespace.
        var newEvent = new EventObject(
            new ObjectMeta(string.Create(CultureInfo.InvariantCulture, $"{name}.{hash}"), about.Namespace ?? "default"), about, what.Reason,
            text.Length <= MaxCharacters ? text : text[..(MaxCharacters - 1)] + "…", what.Type, new EventSource("fabric-node", node.Value), now, now, 1,
            "fabric.cni.dev/fabric-node", node.Value);
        try
        {
            await api.CreateAsync(EventObject.Resource, newEvent, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            // A previous leader has already created the Event.
        }
    }
}

/// <param name="Type">Normal or Warning.</param>
/// <param name="Reason">A machine-readable reason in CamelCase.</param>
/// <param name="Occasion">Distinguishes separate occurrences that have the same text.</param>
public sealed record EventText(string Type, string Reason, string Text, string Occasion = "");
