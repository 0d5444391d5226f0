using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Bgp.Agent;

/// <summary>Reads the state of bgpd's sessions.</summary>
internal sealed class FrrSessions(TimeProvider time)
{
    /// <summary>bgpd walks its whole table to list a neighbor's routes, so they are read again only when their number changes, or after this time.</summary>
    private static readonly TimeSpan LearnedRoutesTtl = TimeSpan.FromSeconds(30);

    private Dictionary<string, (int Count, long At, ImmutableArray<Cidr> Prefixes)> _learned = [];

    public async Task<ImmutableArray<BgpSession>> ReadAsync(VtyConnection bgpd, ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken)
    {
        var output = await bgpd.ShowAsync("show bgp neighbors json", cancellationToken);
        var reported = neighbors.IsEmpty ? [] : Parse(output, FrrJson.Default.DictionaryStringFrrNeighbor);
        var (sessions, learned) = (ImmutableArray.CreateBuilder<BgpSession>(), new Dictionary<string, (int Count, long At, ImmutableArray<Cidr> Prefixes)>());
        var unresolved = reported.Values.Any(found => found.BgpState != BgpSession.Established) ? await ReadUnresolvedAsync(bgpd, cancellationToken) : [];
        foreach (var neighbor in neighbors)
        {
            var found = reported.GetValueOrDefault(neighbor.Key) ?? new FrrNeighbor(LastResetDueTo: "FRR has refused its settings");
            var isUp = found.BgpState == BgpSession.Established;
            var count = isUp ? found.AddressFamilyInfo?.Values.Sum(family => family.AcceptedPrefixCounter) ?? 0 : 0;
            if (!_learned.TryGetValue(neighbor.Key, out var routes) || routes.Count != count || time.GetElapsedTime(routes.At) > LearnedRoutesTtl)
                routes = (count, time.GetTimestamp(), count == 0 ? [] : await ReadLearnedAsync(bgpd, neighbor, cancellationToken));
            learned[neighbor.Key] = routes;
            // Report all states but Established as Down: they alternate every few seconds while a router does not answer.
            sessions.Add(new BgpSession(neighbor.Name, neighbor.Key, neighbor.PeerAsn, neighbor.LocalAsn, isUp ? BgpSession.Established : "Down",
                isUp ? null : ReasonOf(found, !unresolved.Contains(neighbor.Key)), found.PeerBfdInfo?.Status?.ToLowerInvariant(), count, routes.Prefixes,
                isUp && found.BgpTimerUpMsec is { } up ? time.GetUtcNow().AddMilliseconds(-up) : time.GetUtcNow()));
        }
        _learned = learned;
        return sessions.ToImmutable();
    }

    /// <summary>Why a session is down. FRR words the same reason differently from version to version.</summary>
    private static string ReasonOf(FrrNeighbor neighbor, bool hasRoute) => neighbor switch
    {
        { LastResetDueTo: { } cause, LastNotificationReason: { } notification } when cause.Contains("Notification", StringComparison.OrdinalIgnoreCase) =>
            $"{cause}: {notification}",
        { LastResetDueTo: "Waiting for Peer IPv6 LLA" or "Waiting for peer address" } => "the router sends no router advertisements on this interface",
        {
            LastResetDueTo: null or "" or "never" or "Waiting for peer OPEN" or "No AFI/SAFI activated for peer" or "Admin. shutdown"
                or "Waiting for NHT" or "No path to specified Neighbor",
        } => hasRoute ? "the router does not answer: check its address, port and password, and the route to it"
            : "this node has no route to the router: check its address, and multihop",
        _ => neighbor.LastResetDueTo,
    };

    /// <summary>The neighbors without a route. The last reset reason is unreliable: an attempt may fail before zebra answers, and its reason stays.</summary>
    /// <remarks>FRR 8.4 has no JSON for this. A line reads <c>192.0.2.1 invalid, #paths 0, peer 192.0.2.1</c>.</remarks>
    private static async Task<HashSet<string>> ReadUnresolvedAsync(VtyConnection bgpd, CancellationToken cancellationToken) =>
    [
        .. from line in (await bgpd.ShowAsync("show bgp nexthop", cancellationToken)).Split('\n', StringSplitOptions.TrimEntries)
           let words = line.Split(' ')
           where words is [_, "invalid,", .., "peer", _]
           select words[^1],
    ];

    private static async Task<ImmutableArray<Cidr>> ReadLearnedAsync(VtyConnection bgpd, BgpNeighbor neighbor, CancellationToken cancellationToken)
    {
        var prefixes = new List<Cidr>();
        foreach (var isV6 in neighbor.Families)
        {
            var output = await bgpd.ShowAsync($"show bgp {(isV6 ? "ipv6" : "ipv4")} unicast neighbors {neighbor.Key} routes json", cancellationToken);
            prefixes.AddRange((Parse(output, FrrJson.Default.FrrRoutes).Routes?.Keys.AsEnumerable() ?? [])
                .Select(Cidr.ParseOrNull).OfType<Cidr>());
        }
        return [.. prefixes.Order().Take(BgpSession.MaxLearned)];
    }

    private static T Parse<T>(string output, System.Text.Json.Serialization.Metadata.JsonTypeInfo<T> json)
    {
        try
        {
            return JsonSerializer.Deserialize(output, json) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new BgpSpeakerException($"FRR's answer can't be read: {e.Message}", e);
        }
    }
}

internal sealed record FrrNeighbor(string? BgpState = null, long? BgpTimerUpMsec = null, string? LastResetDueTo = null, string? LastNotificationReason = null,
    Dictionary<string, FrrFamily>? AddressFamilyInfo = null, FrrBfd? PeerBfdInfo = null);

internal sealed record FrrFamily(int AcceptedPrefixCounter = 0);

internal sealed record FrrBfd(string? Status = null);

internal sealed record FrrRoutes(Dictionary<string, JsonElement>? Routes = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(Dictionary<string, FrrNeighbor>))]
[JsonSerializable(typeof(FrrRoutes))]
internal sealed partial class FrrJson : JsonSerializerContext;
