using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the API responses about pod interfaces and address pools.</summary>
public static class PortResults
{
    public static PortsResult Ports(TimestampedState snapshot, IReadOnlyDictionary<AttachmentId, PortTimes> times) => new(
        snapshot.At, snapshot.Node, snapshot.State.Ordering,
        [
            .. snapshot.State.Ports.Select(p => InstalledFeatures.Of<IPortDetails>().Aggregate(
                new PortEntry(p.Key.Container, p.Key.IfName, p.Value.Request?.Pod, p.Value.Request?.Network, EnumNames.Of(p.Value.Stage),
                    times.GetValueOrDefault(p.Key)?.StageSince, p.Value.Addresses, p.Value.OfPort,
                    p.Value.Request?.HostInterface, p.Value.Request?.Mac, p.Value.Retries, p.Value.Request?.Virtual?.Network),
                (entry, feature) => feature.AddTo(entry, p.Value, snapshot.State))),
        ], snapshot.AsOf);

    public static IpsResult Ips(TimestampedState snapshot, IReadOnlyDictionary<AttachmentId, PortTimes> times) => new(
        snapshot.At, snapshot.Node, snapshot.State.Ordering, [.. snapshot.State.Pools.Select(p => Pool(snapshot, p.Key, p.Value, times))], snapshot.AsOf);

    private static PoolEntry Pool(
        TimestampedState snapshot, PersistenceId id, AddressPool.State pool, IReadOnlyDictionary<AttachmentId, PortTimes> times)
    {
        var allocator = pool.Allocator;
        var quarantined = allocator.Quarantined.Where(r => allocator.IsQuarantined(r.Key, snapshot.At)).ToArray();
        var used = allocator.Owners.Select(h => new AddressEntry(
            h.Key, "used", h.Value, snapshot.State.Ports.GetValueOrDefault(h.Value)?.Request?.Pod,
            times.GetValueOrDefault(h.Value)?.AddressSince.TryGetValue(h.Key, out var since) == true ? since : null));
        var entries = used.Concat(quarantined.Select(r => new AddressEntry(r.Key, "resting", null, null, r.Value)));
        return new PoolEntry(id, pool.Blocks.FirstOrDefault()?.Cidr, allocator.Owners.Count, pool.CountFree(snapshot.At), quarantined.Length,
            [.. entries.OrderBy(e => e.Address)])
        {
            Blocks = pool.Blocks.Length > 1 ? [.. pool.Blocks.Select(block => block.Cidr)] : null,
        };
    }
}
