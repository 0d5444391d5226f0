using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The well-known DNS structure (CNI SPEC 1.1, section 5). Fabric passes it on and never acts on it.</summary>
public sealed record CniDns(
    ImmutableArray<string> Nameservers, string Domain, ImmutableArray<string> Search, ImmutableArray<string> Options)
{
    public static CniDns Empty { get; } = new([], "", [], []);

    [JsonIgnore]
    public bool IsEmpty => Nameservers.IsEmpty && Domain.Length == 0 && Search.IsEmpty && Options.IsEmpty;

    /// <summary>Merges these settings into a previous plugin's. There can be only one local domain, so the previous one wins.</summary>
    public CniDns MergeInto(CniDns previous) => new(
        [.. previous.Nameservers.Union(Nameservers)],
        previous.Domain.Length > 0 ? previous.Domain : Domain,
        [.. previous.Search.Union(Search)],
        [.. previous.Options.Union(Options)]);

    // ImmutableArray compares by reference, but this type needs value equality.
    public bool Equals(CniDns? other) => other is not null
        && Domain == other.Domain
        && Nameservers.SequenceEqual(other.Nameservers)
        && Search.SequenceEqual(other.Search)
        && Options.SequenceEqual(other.Options);

    public override int GetHashCode() => HashCode.Combine(Domain, Nameservers.Length, Search.Length, Options.Length);
}
