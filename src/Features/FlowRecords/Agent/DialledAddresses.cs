using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>
/// Remembers which of a Service's addresses an external client has dialled. The host translates them all to the Service's portal, so the bridge's
/// conntrack entry has only that.
/// </summary>
internal sealed class DialledAddresses
{
    private readonly Dictionary<ConnectionTuple, Entry> _byPortal = [];

    /// <param name="key">An entry of the host's conntrack.</param>
    public void Add(ConnectionKey key, DateTimeOffset seen)
    {
        if (key.OriginalTarget is not { } dialled || !ServicePortal.Subnet(key.Target.IsV6).Contains(key.Target))
            return;
        var tuple = new ConnectionTuple(key.TranslatedSource ?? key.Source, key.Target, key.Protocol, key.Port);
        var otherSeen = !_byPortal.TryGetValue(tuple, out var earlier) ? null : earlier.Dialled == dialled ? earlier.OtherSeen : (DateTimeOffset?)earlier.Seen;
        _byPortal[tuple] = new Entry(dialled, seen, otherSeen);
    }

    /// <param name="key">The bridge's entry, which translates the portal to an endpoint.</param>
    /// <returns>Null if the client has dialled several addresses lately, or the host's entry is not known.</returns>
    public (IpAddress Address, ushort Port)? Find(ConnectionKey key) => key.OriginalTarget is var (portal, port)
        && _byPortal.TryGetValue(new ConnectionTuple(key.Source, portal, key.Protocol, port), out var entry) && entry.OtherSeen is null ? entry.Dialled : null;

    public void RemoveOlder(DateTimeOffset now, TimeSpan age)
    {
        foreach (var (tuple, entry) in _byPortal.Where(pair => IsOld(pair.Value.Seen) || IsOld(pair.Value.OtherSeen)).ToList())
        {
            if (IsOld(entry.Seen))
                _byPortal.Remove(tuple);
            else
                _byPortal[tuple] = entry with { OtherSeen = null };
        }

        bool IsOld(DateTimeOffset? seen) => (now - seen)?.Duration() > age;
    }

    /// <param name="OtherSeen">When the client last dialled another of the Service's addresses.</param>
    private readonly record struct Entry((IpAddress Address, ushort Port) Dialled, DateTimeOffset Seen, DateTimeOffset? OtherSeen);
}
