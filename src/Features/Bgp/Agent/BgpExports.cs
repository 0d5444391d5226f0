using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Bgp.Agent;

/// <summary>Works out a route's export: which peers get it, with which attributes. It is computed once for each combination of advertisements.</summary>
/// <param name="peers">Null if the host's routing daemon manages the sessions.</param>
internal sealed class BgpExports(IReadOnlyList<BgpPeer>? peers, KubeRouterSettings kubeRouter)
{
    /// <summary>
    /// Extra AS path prepends for a last-resort route (one from a cordoned node). They take it out of ECMP on routers that ignore the graceful shutdown
    /// community.
    /// </summary>
    private const int LastResortPrepend = 3;

    private readonly Dictionary<(string Advertisements, bool IsV6, bool IsForKubeRouter, bool IsLastResort), BgpExport?> _cache = [];

    public IEnumerable<BgpExport> All => _cache.Values.OfType<BgpExport>().DistinctBy(export => export.Tag).OrderBy(export => export.Tag);

    /// <returns>Null if no peer gets the route.</returns>
    public BgpExport? GetOrCreate(BgpCandidate route)
    {
        var key = (string.Join(' ', route.Advertisements.Select(a => a.Name)), route.Prefix.IsV6, route.IsForKubeRouter, route.IsLastResort);
        return _cache.TryGetValue(key, out var cached) ? cached : _cache[key] = Create(route);
    }

    private BgpExport? Create(BgpCandidate route)
    {
        BgpTarget[] targets = [.. (peers ?? []).Select(peer => TargetOf(peer, route)).OfType<BgpTarget>()];
        if (peers is null ? route.Advertisements.Length == 0 : targets.Length == 0)
            return null;
        string[] names = [.. route.Advertisements.Select(a => a.Name)];
        var text = string.Join('\n', [.. names, .. targets.Select(target => $"{target.Session} {target.FormatAttributes()}")]);
        // The hash becomes the route tag by which FRR's route maps match the export. FRR reads the tag 0 as none.
        return new BgpExport(Math.Max(1, BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)))), [.. names], [.. targets]);
    }

    private BgpTarget? TargetOf(BgpPeer peer, BgpCandidate route)
    {
        var neighbor = peer.Neighbor;
        BgpAdvertisement[] selecting = [.. route.Advertisements.Where(a => a.PeerSelector?.Matches(peer.Labels) != false)];
        var isKubeRouterPeer = route.IsForKubeRouter && kubeRouter.Neighbors.Any(annotated => annotated.Name == neighbor.Name);
        if (!neighbor.Families.Contains(route.Prefix.IsV6) || selecting.Length == 0 && !isKubeRouterPeer)
            return null;
        var communities = selecting.SelectMany(a => a.Communities).Concat(kubeRouter.Communities)
            .Concat(route.IsLastResort ? [BgpFields.GracefulShutdown] : []);
        var repeats = (int)selecting.Select(a => a.Prepend).DefaultIfEmpty().Max() + (route.IsLastResort ? LastResortPrepend : 0);
        // Only iBGP carries a local preference, and an iBGP peer drops a path that has its own AS.
        uint? preference = route.IsLastResort ? 0 : selecting.Max(a => a.LocalPreference);
        return new BgpTarget(neighbor.Name, [.. communities.Distinct().Order(StringComparer.Ordinal)], neighbor.IsInternal ? preference : null,
            neighbor.IsInternal ? [] : [.. kubeRouter.Prepend, .. Enumerable.Repeat(neighbor.LocalAsn, repeats)]);
    }
}
