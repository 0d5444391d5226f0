using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Messages;

/// <summary>An admin API result, or a part of one, to which features add JSON properties of their own.</summary>
public abstract record ExtensibleAnswer
{
    /// <summary>Read and written through <see cref="AnswerProperty{T}"/>. Only the serializer changes the dictionary.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Extensions { get; set; }
}

/// <summary>A feature's property in an <see cref="ExtensibleAnswer"/>.</summary>
/// <param name="name">As in the JSON.</param>
public sealed class AnswerProperty<T>(string name, JsonTypeInfo<T> json)
    where T : class
{
    /// <returns>Null if the property is null or missing.</returns>
    public T? Of(ExtensibleAnswer answer) => answer.Extensions?.TryGetValue(name, out var value) == true ? value.Deserialize(json) : null;

    /// <summary>A copy of the result with the property. A null value is written too, so that jq finds the property.</summary>
    public TAnswer AddTo<TAnswer>(TAnswer answer, T? value)
        where TAnswer : ExtensibleAnswer =>
        answer with { Extensions = new(answer.Extensions ?? []) { [name] = JsonSerializer.SerializeToElement(value!, json) } };
}
