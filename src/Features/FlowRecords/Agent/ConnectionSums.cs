using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>Sums connection counts by address until the addresses are resolved to names. Its size is bounded under any traffic. Not thread-safe.</summary>
internal sealed class ConnectionSums(NodeName node, TimeProvider time)
{
    /// <summary>The limit of one source. <see cref="SourceShares"/> gives all together twice as many.</summary>
    public const int MaxKeys = 16_384;

    /// <summary>One pod's external addresses per minute. Further ones count as 0.0.0.0 or ::, so that a flood can't displace the cluster's own flows.</summary>
    public const int MaxExternalAddresses = 1024;

    /// <summary>Leaves a quarter of a source's share to its connections, which matter more than their outcomes.</summary>
    private const double DetailsPart = 0.6;

    /// <summary>A loss between more addresses counts for all namespaces.</summary>
    private const int MaxLostRoutes = 256;

    private readonly SourceShares _shares = new(MaxKeys);
    private readonly ExternalAddresses _external = new(), _externalOfHost = new();
    private readonly Dictionary<(TrafficLossKind, TrafficLossCause), TrafficLoss> _losses = [];
    private Dictionary<ConnectionKey, ConnectionSum> _sums = [], _lostRoutes = [];

    /// <summary>The default network's conntrack zone. The addresses of virtual networks are never external.</summary>
    public int DefaultZone { get; set; }

    /// <summary>The pod and Service CIDRs.</summary>
    public ImmutableArray<Cidr> InternalCidrs { get; set; } = [];

    public bool IsEmpty => _sums.Count == 0;

    public bool LeavesPodNetwork(in ConnectionKey key) => IsOfDefaultNetwork(key) && IsInternal(key.Source) && !IsInternal(key.Target);

    /// <param name="began">When the attempts began.</param>
    public void Add(ConnectionKey key, TrafficOutcome outcome, long attempts, DateTimeOffset began) =>
        TryAdd(key with { Outcome = outcome }, new TrafficCounts(attempts), began, null, DetailsPart);

    public void Add(ConnectionKey key, TcpStatistics statistics, DateTimeOffset at) => TryAdd(key, default, at, statistics, DetailsPart);

    public void Add(ConnectionKey key, TrafficCounts counts, DateTimeOffset at)
    {
        if (!TryAdd(key, counts, at, null, part: 1))
            RecordLostFlow(key, counts);
    }

    /// <summary>Notes connections for which there is no room. Their addresses in the cluster are kept, to tell whose they were.</summary>
    public void RecordLostFlow(ConnectionKey key, TrafficCounts counts)
    {
        var (count, now) = (Math.Max(1, counts.Connections), time.GetUtcNow());
        var route = RouteOf(key);
        if (_lostRoutes.TryGetValue(route, out var earlier))
            _lostRoutes[route] = earlier with { Last = now, Counts = new TrafficCounts(earlier.Counts.Connections + count) };
        else if (_lostRoutes.Count < MaxLostRoutes)
            _lostRoutes[route] = new ConnectionSum(now, now, new TrafficCounts(count));
        else
            RecordLoss(TrafficLossKind.Flows, count);
    }

    public Dictionary<ConnectionKey, ConnectionSum> TakeLostRoutes() => Interlocked.Exchange(ref _lostRoutes, []);

    /// <summary>Notes a loss: traffic that is missing from the flow records, or only estimated.</summary>
    /// <param name="since">The beginning of the loss; null if it is now.</param>
    public void RecordLoss(TrafficLossKind kind, long count, DateTimeOffset? since = null, TrafficLossCause cause = TrafficLossCause.None)
    {
        var now = time.GetUtcNow();
        var loss = new TrafficLoss(node, kind, since ?? now, now, count) { Cause = cause };
        _losses[(kind, cause)] = _losses.TryGetValue((kind, cause), out var earlier) ? earlier.Plus(loss) : loss;
    }

    public Dictionary<ConnectionKey, ConnectionSum> Drain()
    {
        _shares.Clear();
        return Interlocked.Exchange(ref _sums, []);
    }

    public TrafficLoss[] TakeLosses()
    {
        TrafficLoss[] losses = [.. _losses.Values];
        _losses.Clear();
        return losses;
    }

    private bool TryAdd(ConnectionKey key, TrafficCounts counts, DateTimeOffset at, TcpStatistics? statistics, double part)
    {
        var isDefault = IsOfDefaultNetwork(key);
        var source = !isDefault || IsInternal(key.Source) ? key.Source : SourceShares.External;
        // A scan of the node must not displace the external addresses of its pods' flows.
        var external = key is { Zone: 0, OriginalTarget: null } ? _externalOfHost : _external;
        if (isDefault)
            key = key with { Source = LimitExternalAddress(key.Source, key.Target, external), Target = LimitExternalAddress(key.Target, key.Source, external) };
        if (!_sums.ContainsKey(key) && !_shares.TryTake(source, part))
            return false;
        ref var sum = ref CollectionsMarshal.GetValueRefOrAddDefault(_sums, key, out var isKnown);
        sum = new ConnectionSum(isKnown && sum.First < at ? sum.First : at, sum.Last > at ? sum.Last : at, sum.Counts.PlusConcurrent(counts),
            TcpStatistics.Sum(sum.Tcp, statistics));
        return true;
    }

    /// <summary>Without the target's port, and without external addresses.</summary>
    private ConnectionKey RouteOf(ConnectionKey key)
    {
        return new ConnectionKey(key.Zone, key.Protocol, Keep(key.Source), Keep(key.Target), 0) { OriginalTarget = key.OriginalTarget };

        IpAddress Keep(IpAddress address) => !IsOfDefaultNetwork(key) || IsInternal(address) ? address : SourceShares.External;
    }

    private bool IsOfDefaultNetwork(in ConnectionKey key) => key.Zone == DefaultZone || key.Zone is 0 or ServiceLayout.ServiceZone;

    private bool IsInternal(IpAddress address)
    {
        foreach (var cidr in InternalCidrs)
        {
            if (cidr.Contains(address))
                return true;
        }
        return false;
    }

    /// <param name="peer">The other end of the connection, whose share the address takes.</param>
    private IpAddress LimitExternalAddress(IpAddress address, IpAddress peer, ExternalAddresses external)
    {
        if (IsInternal(address))
            return address;
        var minute = time.GetUtcNow().UtcTicks / TimeSpan.TicksPerMinute;
        if (external.TryAdd(address, IsInternal(peer) ? peer : SourceShares.External, minute))
            return address;
        return address.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0);
    }

    /// <summary>The external addresses of one minute.</summary>
    private sealed class ExternalAddresses
    {
        private readonly HashSet<IpAddress> _known = [];
        private readonly SourceShares _shares = new(MaxExternalAddresses);
        private long _minute;

        public bool TryAdd(IpAddress address, IpAddress owner, long minute)
        {
            if (minute != _minute)
            {
                _minute = minute;
                _known.Clear();
                _shares.Clear();
            }
            return _known.Contains(address) || _shares.TryTake(owner) && _known.Add(address);
        }
    }
}
