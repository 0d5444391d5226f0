using System.Text.Json.Serialization;

namespace Fabric.Remoting;

/// <summary>One certificate authority as the record keeps it.</summary>
/// <param name="Certificate">DER.</param>
/// <param name="Key">PKCS #8, without a password: the record's place must be as safe as the cluster.</param>
/// <param name="SignsFrom">Until then it is trusted and signs nothing.</param>
internal sealed record AuthorityKey(byte[] Certificate, byte[] Key, DateTimeOffset SignsFrom);

/// <param name="Keys">The oldest first.</param>
internal sealed record AuthorityRecord(AuthorityKey[] Keys);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(AuthorityRecord))]
internal sealed partial class AuthorityJson : JsonSerializerContext;
