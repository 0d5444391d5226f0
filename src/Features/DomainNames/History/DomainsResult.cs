using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary><c>/v1/domains</c>: the DNS answers recorded for a node's pods.</summary>
/// <param name="Resolvers">The trusted resolvers; null for a past moment.</param>
public sealed record DomainsResult(
    DateTimeOffset At, NodeName Node, ImmutableArray<IpAddress>? Resolvers, ImmutableArray<DomainEntry> Answers, AsOfInfo? AsOf) : IPointInTimeResult
{
    public static DomainsResult Of(TimestampedState snapshot, DnsState dns, ImmutableArray<IpAddress>? resolvers) => new(snapshot.At, snapshot.Node, resolvers,
        [
            .. from pod in dns.Pods
               let port = snapshot.State.Ports.GetValueOrDefault(pod.Key)
               where port?.Request?.Pod is not null
               let applied = (snapshot.State.Policies.PoliciesOf(port.Request!.Pod!, null)?.Rules ?? [])
                   .Select(r => snapshot.State.Policies.Rules.GetValueOrDefault(r.Rule)).OfType<PolicyRule>()
               let rules = new DomainIndex<PolicyRule>(applied.Where(rule => rule.Domain is not null), rule => rule.Domain!)
               from answer in pod.Value.All
               orderby pod.Value.Pod, answer.Name, answer.Address
               select new DomainEntry(pod.Value.Pod, answer, [.. answer.Names.SelectMany(rules.Find).Select(rule => $"{rule}").Distinct()])
               {
                   PodCreated = snapshot.State.PodCreationOf(port),
               },
        ], snapshot.AsOf);

    /// <exception cref="HistoryException">The journal of DNS answers does not go back that far.</exception>
    public static async Task<DomainsResult> ReadAsync(HistoricalResults past, CancellationToken cancellationToken)
    {
        await using var dnsJournal = await DnsHistory.Instance.OpenSiblingAsync(past.History.Path, cancellationToken);
        if (dnsJournal is null)
            return Of(past.Snapshot, DnsState.Empty, null);

        return await DnsHistory.Instance.StateAtAsync(dnsJournal, FeatureJournal.QueryTime(past.History, past.Snapshot.At), cancellationToken) is { } slice
            ? Of(past.Snapshot, (DnsState)slice.State, null)
            : throw new HistoryException(
                $"{dnsJournal.Path} has dropped the DNS answers of {Rfc3339TimeConverter.Text(past.Snapshot.At)}: raise --dns-history-size");
    }
}

/// <param name="Pod">NAMESPACE/NAME.</param>
/// <param name="Rules">The pod's rules with one of the answer's names.</param>
public sealed record DomainEntry([property: Redact(Sensitive.PodKey)] string Pod, DnsAnswer Answer, ImmutableArray<string> Rules)
{
    /// <inheritdoc cref="TrafficEnd.Created"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? PodCreated { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(DomainsResult))]
public sealed partial class DomainsResultJson : JsonSerializerContext;
