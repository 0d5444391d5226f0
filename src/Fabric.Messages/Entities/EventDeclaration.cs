using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>An event type's entry in the catalog, created by <see cref="EventCatalog.Builder"/>.</summary>
/// <param name="Json">Its stored form. Redaction follows the types and the <see cref="RedactAttribute"/>s in it.</param>
/// <param name="Level">The <see cref="FormatLevel"/> from which it may be written.</param>
public sealed record EventDeclaration(string Manifest, JsonTypeInfo Json, int Level)
{
    /// <summary>The manifest without its version, as used in event queries.</summary>
    public string Name => NameOf(Manifest);

    /// <summary>How the first releases stored it; null if the event has always had a manifest of its own.</summary>
    public LegacyFormat? Legacy { get; init; }

    /// <summary>Whether the event is a node-local detail, such as a flow change or an address allocation. Cluster-wide views skip such events.</summary>
    public bool IsDetail { get; init; }

    /// <summary>Whether the manifest is only read, because the event has a later one.</summary>
    public bool IsSuperseded { get; init; }

    public static string NameOf(string manifest) => manifest[..manifest.IndexOf('/')];
}

/// <summary>How an event was stored under another event's manifest, in a format that is only read.</summary>
/// <param name="Discriminator">A substring that distinguishes this event's payloads from others with the same manifest.</param>
public sealed record LegacyFormat(string Manifest, string Discriminator)
{
    /// <summary>
    /// Converts a stored value to this event, or returns null if it holds another event. Null if the manifest's own reader distinguishes them.
    /// </summary>
    public Func<object, IEvent?>? TryRead { get; init; }
}
