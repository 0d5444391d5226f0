using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>An admin API result, or a part of one, to which features add JSON properties of their own.</summary>
public abstract record ExtensibleResult
{
    /// <summary>Read and written through <see cref="ResultProperty{T}"/>. Only the serializer changes the dictionary.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Extensions { get; set; }
}

/// <summary>A feature's property in an <see cref="ExtensibleResult"/>.</summary>
/// <param name="name">As in the JSON.</param>
public sealed class ResultProperty<T>(string name, JsonTypeInfo<T> json)
    where T : class
{
    /// <returns>Null if the property is null or missing.</returns>
    public T? ReadFrom(ExtensibleResult result) => result.Extensions?.TryGetValue(name, out var value) == true ? value.Deserialize(json) : null;

    /// <summary>A copy of the result with the property. A null value is written too, so that jq finds the property.</summary>
    public TResult AddTo<TResult>(TResult result, T? value)
        where TResult : ExtensibleResult =>
        result with { Extensions = new(result.Extensions ?? []) { [name] = JsonSerializer.SerializeToElement(value!, json) } };
}
