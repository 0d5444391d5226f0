using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>One address of a DNS answer that a pod received.</summary>
/// <param name="Name">The name that the application asked for.</param>
/// <param name="Aliases">The other names of the CNAME chain that leads to the address.</param>
/// <param name="Resolver">The answer's source, as the pod saw it; null if the agent recovered the address from the bridge's flows.</param>
/// <param name="TtlSeconds">The lowest TTL of the chain.</param>
/// <param name="Expires">The end of the TTL and the grace period.</param>
public sealed record DnsAnswer(
    [property: Redact(Sensitive.Domain)] string Name,
    [property: Redact(Sensitive.Domain)] ImmutableArray<string> Aliases,
    IpAddress Address,
    IpAddress? Resolver,
    DateTimeOffset At,
    int TtlSeconds,
    DateTimeOffset Expires,
    DnsAnswerStatus Status)
{
    /// <summary>When the longest-lived CNAME of the chain expires; null if none outlives the address.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? AliasesExpire { get; init; }

    [JsonIgnore]
    public DnsAnswerKey Key => new(Name, Address, Status != DnsAnswerStatus.Untrusted);

    /// <summary>The names that a rule can match.</summary>
    [JsonIgnore]
    public IEnumerable<string> Names => Aliases.Prepend(Name);

    /// <summary>The same answer by a clock that shows an earlier time.</summary>
    public DnsAnswer Backdate(TimeSpan step) => this with { At = At - step, Expires = Expires - step, AliasesExpire = AliasesExpire - step };

    // ImmutableArray compares by reference, but this record needs value equality.
    public bool Equals(DnsAnswer? other) => other is not null && Aliases.SequenceEqual(other.Aliases) && AliasesExpire == other.AliasesExpire
        && (Key, Resolver, At, TtlSeconds, Expires, Status) == (other.Key, other.Resolver, other.At, other.TtlSeconds, other.Expires, other.Status);

    public override int GetHashCode() => Key.GetHashCode();

    public override string ToString() => Status == DnsAnswerStatus.Expired ? $"the answer {Address} for {Name} expired"
        : Resolver is null ? $"{Address} for {Name} was recovered from the bridge's flows"
        : $"{(Status == DnsAnswerStatus.Untrusted ? "the untrusted " : "")}resolver {Resolver} answered {string.Join(" → ", Names)} with {Address}";
}

/// <summary>A later answer with the same key replaces the earlier one.</summary>
public readonly record struct DnsAnswerKey([property: Redact(Sensitive.Domain)] string Name, IpAddress Address, bool IsTrusted);

[JsonConverter(typeof(JsonStringEnumConverter<DnsAnswerStatus>))]
public enum DnsAnswerStatus
{
    /// <summary>Rules with one of its names allow new connections to the address.</summary>
    [JsonStringEnumMemberName("valid")]
    Valid,

    /// <summary>The answer allows only existing connections, and still supplies their domain name.</summary>
    [JsonStringEnumMemberName("expired")]
    Expired,

    /// <summary>It came from a resolver that is not trusted, and is only kept to explain denials.</summary>
    [JsonStringEnumMemberName("untrusted")]
    Untrusted,
}
