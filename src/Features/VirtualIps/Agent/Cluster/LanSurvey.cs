using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Finds out whether other machines have the addresses that are about to be allocated. It serves one leader term, on the event loop.</summary>
/// <remarks>The probes run beside the leader's rounds, so that nothing but a new address waits for them.</remarks>
public sealed class LanSurvey(LeaderTerm term, ILanProber prober, ILogger log)
{
    private const int MaxNodes = 3, MaxAttempts = 3;

    /// <summary>How long an unanswered probe is trusted, and when a taken address is probed again.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(2);

    private readonly Dictionary<IpAddress, long> _probedAt = [];
    private readonly SortedSet<IpAddress> _wanted = [];
    private readonly ChangeSignal _wake = new();
    private ImmutableSortedDictionary<IpAddress, string?> _probed = LanFindings.None.Probed;
    private ImmutableArray<PoolObservation> _pools = [];

    private IEnumerable<IpAddress> Taken => _probed.Where(entry => entry.Value is not null).Select(entry => entry.Key);

    /// <summary>Drops the results that no longer apply, and returns the others.</summary>
    /// <param name="pools">The pools in effect.</param>
    public LanFindings Update(ImmutableArray<PoolObservation> pools, ClusterAddresses.State state)
    {
        _pools = pools;
        foreach (var (address, owner) in _probed)
        {
            var isOwn = state.Allocations.ContainsKey(address) || state.Quarantined.ContainsKey(address);
            if (!isOwn && PoolOf(address) is not null && (owner is not null || !IsOld(address)))
                continue;
            _probed = _probed.Remove(address);
            _probedAt.Remove(address);
        }
        var namedLinks = pools.Where(pool => !pool.Interfaces.IsEmpty).SelectMany(pool => pool.Ranges);
        var subnets = pools.IsEmpty ? [] : term.Interfaces.Subnets.Where(subnet => pools.Any(pool => pool.Ranges.Any(range => range.Overlaps(subnet))));
        return new LanFindings([.. namedLinks, .. subnets.Select(subnet => new AddressRange(subnet.Network, subnet.Last))], _probed);
    }

    /// <summary>Probes an address that requests wait for, and the free ones after it that they may need too. The results start another round.</summary>
    /// <param name="requests">How many requests have chosen it, but would take any.</param>
    public void Request(IpAddress address, int requests, ClusterAddresses.State state)
    {
        // Each taken address widens the next probe, so that a crowded subnet takes few rounds.
        var count = requests == 0 ? 1 : Math.Min(requests + Taken.Count(), ILanProber.MaxAddresses);
        var ranges = PoolOf(address)?.Ranges.Where(range => range.Contains(address)) ?? [];
        var following = ranges.SelectMany(range => state.FreeAddresses(new AddressRange(address, range.Last)));
        _wanted.UnionWith(following.Where(free => !_probed.ContainsKey(free)).Take(count));
        _wake.Raise();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            ImmutableArray<IpAddress> batch = [.. _wanted.Union(Taken.Where(IsOld)).Take(ILanProber.MaxAddresses)];
            if (batch.IsEmpty)
            {
                await (Taken.Any() ? _wake.NextAsync(s_lifetime, term.Time, cancellationToken) : _wake.NextAsync(cancellationToken));
                continue;
            }
            var before = _probed;
            foreach (var group in batch.GroupBy(address => (Pool: PoolOf(address), Subnet: term.Interfaces.SubnetOf(address))).ToList())
                Record(group, await ProbeAsync(group.Key.Pool, group.Key.Subnet, [.. group], cancellationToken));
            _wanted.ExceptWith(batch);
            if (!before.SequenceEqual(_probed))
                term.Changed.Raise();
        }
    }

    /// <param name="owners">Null if no node could probe. An address then stays taken if it was, and else counts as free: its Service would never get one.</param>
    private void Record(IEnumerable<IpAddress> addresses, Dictionary<IpAddress, string>? owners)
    {
        foreach (var address in addresses)
        {
            var previous = _probed.GetValueOrDefault(address);
            var owner = owners is null ? previous : owners.GetValueOrDefault(address);
            if (owner is not null && previous is null)
                log.LogWarning("{Address} of an AddressPool is not assigned, because it is in use by {Owner}", address, owner);
            _probed = _probed.SetItem(address, owner);
            _probedAt[address] = term.Time.GetTimestamp();
        }
    }

    private async Task<Dictionary<IpAddress, string>?> ProbeAsync(
        PoolObservation? pool, Cidr? subnet, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        // The addresses ahead of a request may lie beyond the subnet, and their pool may be gone.
        if (pool is null || pool.Interfaces.IsEmpty && subnet is null)
            return [];
        var failure = "no running node has a link there";
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            if (attempt > 1)
                await Task.Delay(s_retryDelay, term.Time, cancellationToken);
            foreach (var (node, link) in LinksOf(pool, subnet).Take(MaxNodes).ToList())
            {
                try
                {
                    var found = await prober.ProbeAsync(node, link, addresses, cancellationToken);
                    return found.ToDictionary(other => other.Address, other => $"the machine with the MAC {other.Mac} (seen on {link} of node {node})");
                }
                catch (IOException e)
                {
                    failure = e.Message;
                }
            }
        }
        log.LogWarning("it is unknown whether other machines have {Count} addresses of AddressPool {Pool}, from {Address}: {Reason}",
            addresses.Length, pool.Ref.Name, addresses[0], failure);
        return null;
    }

    /// <summary>The links on which the addresses would be announced, this node's first.</summary>
    private IEnumerable<(NodeName Node, string Link)> LinksOf(PoolObservation pool, Cidr? subnet) =>
        from member in term.Members.Members.Values
        where member.State is MemberState.Up or MemberState.Leaving
        where pool.NodeSelector?.Matches(term.Nodes?.Snapshot()?.GetValueOrDefault(member.Node)?.Labels) != false
        from nic in term.Interfaces.InterfacesOf(member.Node) ?? []
        where nic.HasLink
        where pool.Interfaces.IsEmpty ? nic.Subnets.Any(own => own.Contains(subnet!.Value)) : pool.Interfaces.Contains(nic.Name)
        orderby member.Node != prober.Self, pool.Interfaces.IndexOf(nic.Name)
        select (member.Node, nic.Name);

    private PoolObservation? PoolOf(IpAddress address) => _pools.FirstOrDefault(pool => pool.Ranges.Any(range => range.Contains(address)));

    private bool IsOld(IpAddress address) => term.Time.GetElapsedTime(_probedAt[address]) >= s_lifetime;
}
