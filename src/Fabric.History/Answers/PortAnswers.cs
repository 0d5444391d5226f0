using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the API responses about pod interfaces and address pools.</summary>
public static class PortAnswers
{
    public static PortsAnswer Ports(StateAt at, IReadOnlyDictionary<AttachmentId, PortTimes> times) => new(
        at.At, at.Node, at.State.Ordering,
        [
            .. at.State.Ports.Select(p => InstalledFeatures.Of<IPortDetails>().Aggregate(
                new PortEntry(p.Key.Container, p.Key.IfName, p.Value.Request?.Pod, p.Value.Request?.Network, Names.Of(p.Value.Stage),
                    times.GetValueOrDefault(p.Key)?.StageSince, p.Value.Addresses, p.Value.OfPort,
                    p.Value.Request?.HostInterface, p.Value.Request?.Mac, p.Value.Retries, p.Value.Request?.Virtual?.Network),
                (entry, feature) => feature.AddTo(entry, p.Value, at.State))),
        ], at.AsOf);

    public static IpsAnswer Ips(StateAt at, IReadOnlyDictionary<AttachmentId, PortTimes> times) => new(
        at.At, at.Node, at.State.Ordering, [.. at.State.Pools.Select(p => Pool(at, p.Key, p.Value, times))], at.AsOf);

    private static PoolEntry Pool(
        StateAt at, PersistenceId id, AddressPool.State pool, IReadOnlyDictionary<AttachmentId, PortTimes> times)
    {
        var allocator = pool.Allocator;
        var quarantined = allocator.Quarantined.Where(r => allocator.IsQuarantined(r.Key, at.At)).ToArray();
        var used = allocator.Holders.Select(h => new AddressEntry(
            h.Key, "used", h.Value, at.State.Ports.GetValueOrDefault(h.Value)?.Request?.Pod,
            times.GetValueOrDefault(h.Value)?.AddressSince.TryGetValue(h.Key, out var since) == true ? since : null));
        var entries = used.Concat(quarantined.Select(r => new AddressEntry(r.Key, "resting", null, null, r.Value)));
        return new PoolEntry(id, pool.Blocks.FirstOrDefault()?.Cidr, allocator.Holders.Count, pool.CountFree(at.At), quarantined.Length,
            [.. entries.OrderBy(e => e.Address)])
        {
            Blocks = pool.Blocks.Length > 1 ? [.. pool.Blocks.Select(block => block.Cidr)] : null,
        };
    }
}
