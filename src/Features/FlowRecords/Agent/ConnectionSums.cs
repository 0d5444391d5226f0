using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>Sums connection counts by address until the addresses are resolved to names. Its size is bounded under any traffic. Not thread-safe.</summary>
internal sealed class ConnectionSums(NodeName node, TimeProvider time)
{
    public const int MaxKeys = 16_384;

    /// <summary>Distinct external addresses per minute. Further ones count as 0.0.0.0 or ::, so that a flood can't displace the cluster's own flows.</summary>
    public const int MaxExternalAddresses = 1024;

    private readonly HashSet<IpAddress> _external = [], _externalOfHost = [];
    private readonly Dictionary<TrafficLossKind, TrafficLoss> _losses = [];
    private Dictionary<ConnectionKey, ConnectionSum> _sums = [];
    private long _minute;

    /// <summary>The default network's conntrack zone. The addresses of virtual networks are never external.</summary>
    public int DefaultZone { get; set; }

    /// <summary>The pod and Service CIDRs.</summary>
    public ImmutableArray<Cidr> InternalCidrs { get; set; } = [];

    public bool IsEmpty => _sums.Count == 0;

    public bool LeavesPodNetwork(in ConnectionKey key) => IsOfDefaultNetwork(key) && IsInternal(key.Source) && !IsInternal(key.Target);

    /// <param name="began">When the attempts began.</param>
    public void Add(ConnectionKey key, TrafficOutcome outcome, long attempts, DateTimeOffset began)
    {
        // The last quarter of the capacity is reserved for connections, which matter more than their outcomes.
        if (_sums.Count < MaxKeys * 3 / 4)
            Add(key with { Outcome = outcome }, new TrafficCounts(attempts), began);
    }

    public void Add(ConnectionKey key, TcpStatistics statistics, DateTimeOffset at)
    {
        if (_sums.Count < MaxKeys * 3 / 4)
            Add(key, default, at, statistics);
    }

    public void Add(ConnectionKey key, TrafficCounts counts, DateTimeOffset at, TcpStatistics? statistics = null)
    {
        // A scan of the node must not displace the external addresses of its pods' flows.
        var external = key is { Zone: 0, OriginalTarget: null } ? _externalOfHost : _external;
        if (IsOfDefaultNetwork(key))
            key = key with { Source = LimitExternalAddress(key.Source, external, at), Target = LimitExternalAddress(key.Target, external, at) };
        if (_sums.Count >= MaxKeys && !_sums.ContainsKey(key))
        {
            RecordLoss(TrafficLossKind.Flows, Math.Max(1, counts.Connections));
            return;
        }
        ref var sum = ref CollectionsMarshal.GetValueRefOrAddDefault(_sums, key, out var isKnown);
        sum = new ConnectionSum(isKnown && sum.First < at ? sum.First : at, sum.Last > at ? sum.Last : at, sum.Counts.PlusConcurrent(counts),
            TcpStatistics.Sum(sum.Tcp, statistics));
    }

    /// <summary>Notes a loss: traffic that is missing from the flow records, or only estimated.</summary>
    /// <param name="since">The beginning of the loss; null if it is now.</param>
    public void RecordLoss(TrafficLossKind kind, long count, DateTimeOffset? since = null)
    {
        var now = time.GetUtcNow();
        var loss = new TrafficLoss(node, kind, since ?? now, now, count);
        _losses[kind] = _losses.TryGetValue(kind, out var earlier) ? earlier.Plus(loss) : loss;
    }

    public Dictionary<ConnectionKey, ConnectionSum> Drain() => Interlocked.Exchange(ref _sums, []);

    public TrafficLoss[] TakeLosses()
    {
        TrafficLoss[] losses = [.. _losses.Values];
        _losses.Clear();
        return losses;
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

    private IpAddress LimitExternalAddress(IpAddress address, HashSet<IpAddress> external, DateTimeOffset at)
    {
        if (IsInternal(address))
            return address;
        if (at.UtcTicks / TimeSpan.TicksPerMinute is var minute && minute > _minute)
        {
            _minute = minute;
            _external.Clear();
            _externalOfHost.Clear();
        }
        if (external.Count < MaxExternalAddresses)
            external.Add(address);
        return external.Contains(address) ? address : address.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0);
    }
}
