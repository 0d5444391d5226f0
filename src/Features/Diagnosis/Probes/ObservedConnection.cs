using System.Text.Json.Serialization;

namespace Fabric.Diagnosis;

/// <summary>The classes of the first bytes of one of the client's own connections.</summary>
/// <param name="Reply">The server's first error, or else its first bytes.</param>
public sealed record ObservedConnection(Payload Request, Payload Reply)
{
    /// <summary>The TLS alert with which the client gave up the handshake.</summary>
    public Payload? ClientAlert { get; init; }

    /// <summary>Whether the client went on after the TLS handshake, so that it has accepted the certificate.</summary>
    public bool HasFinishedTls { get; init; }

    public ResetSender? ResetBy { get; init; }
}

/// <param name="Code">An HTTP status, a TLS alert's name, or a database's error code.</param>
public sealed record Payload(PayloadClass Class, string? Code = null)
{
    public static Payload None { get; } = new(PayloadClass.None);

    public override string ToString() => Class switch
    {
        PayloadClass.None => "nothing",
        PayloadClass.Tls => "TLS",
        PayloadClass.TlsAlert => Code is null ? "an encrypted TLS alert" : $"the TLS alert {Code}",
        PayloadClass.Http => $"HTTP {Code}".TrimEnd(),
        PayloadClass.PostgresError => $"the PostgreSQL error {Code}",
        PayloadClass.MySqlError => $"the MySQL error {Code}",
        PayloadClass.RedisError => $"the Redis error {Code}",
        PayloadClass.Ssh => "SSH",
        PayloadClass.Other => "another protocol",
    };
}

[JsonConverter(typeof(JsonStringEnumConverter<PayloadClass>))]
public enum PayloadClass
{
    [JsonStringEnumMemberName("none")]
    None,

    [JsonStringEnumMemberName("other")]
    Other,

    [JsonStringEnumMemberName("tls")]
    Tls,

    [JsonStringEnumMemberName("tlsAlert")]
    TlsAlert,

    [JsonStringEnumMemberName("http")]
    Http,

    [JsonStringEnumMemberName("ssh")]
    Ssh,

    [JsonStringEnumMemberName("postgresError")]
    PostgresError,

    [JsonStringEnumMemberName("mySqlError")]
    MySqlError,

    [JsonStringEnumMemberName("redisError")]
    RedisError,
}

[JsonConverter(typeof(JsonStringEnumConverter<ResetSender>))]
public enum ResetSender
{
    [JsonStringEnumMemberName("client")]
    Client,

    /// <summary>The reset had the TTL of the server's handshake.</summary>
    [JsonStringEnumMemberName("server")]
    Server,

    /// <summary>The reset had the server's address, and another TTL.</summary>
    [JsonStringEnumMemberName("otherHop")]
    OtherHop,
}
