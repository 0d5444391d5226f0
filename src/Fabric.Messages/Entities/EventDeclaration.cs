using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>All that is declared about an event. <see cref="EventCatalog.Builder"/> makes it.</summary>
/// <param name="Json">Its stored form. Redaction follows the types and the <see cref="RedactAttribute"/>s in it.</param>
/// <param name="Level">The level of the release that brought it.</param>
public sealed record EventDeclaration(string Manifest, JsonTypeInfo Json, int Level)
{
    /// <summary>The name by which people search for it.</summary>
    public string Name => NameOf(Manifest);

    /// <summary>Null if it has always had this manifest.</summary>
    public EarlierForm? Earlier { get; init; }

    /// <summary>Whether it changes only flows, or the pools of addresses and port numbers. Views of a whole cluster don't read such events.</summary>
    public bool IsDetail { get; init; }

    public static string NameOf(string manifest) => manifest[..manifest.IndexOf('/')];
}

/// <summary>How an event is stored under another event's manifest, for releases that don't know its own.</summary>
/// <param name="Mark">A text that only this event's payloads have among those of the manifest.</param>
/// <param name="Write">Also gets the clock reading that the event has in its journal.</param>
public sealed record EarlierForm(string Manifest, JsonTypeInfo Json, string Mark, Func<IEvent, Hlc, object> Write)
{
    /// <summary>Gives the event of a stored form, and null for another event's. Null if the manifest's own reader tells them apart.</summary>
    public Func<object, IEvent?>? TryRead { get; init; }
}
