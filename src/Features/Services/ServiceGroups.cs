using System.Collections.Immutable;
using System.Numerics;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services;

/// <summary>The select groups that choose Services' endpoints: one for each frontend (Service port and IP family) and traffic policy in use.</summary>
/// <remarks>Only the groups depend on a Service's endpoints, so an endpoint change modifies no flow, except with session affinity.</remarks>
public static class ServiceGroups
{
    // A group's number: the frontend's id, then the policy, then the part index of a group that is too large for one message.
    private const int PolicyBit = 20, PartShift = 21;

    /// <summary>
    /// The maximum buckets in a group: 520 of 80 bytes. A larger group is split into parts, each with more than 256 buckets. Open vSwitch then uses a different
    /// hash within a part than among the parts; with the same hash, most endpoints would never be chosen.
    /// </summary>
    private const int MaxBuckets = 520;

    // The number of hash values that a group aims for. Up to this many, one datapath flow serves all connections with the same value.
    private const int HashValues = 128;

    private static readonly Subfield s_zone = OxmField.Registers[CoreRegisters.Zone][0, 15];
    private static readonly FlowAction s_commit = FlowAction.Ct(commit: true, zoneField: s_zone);

    /// <summary>Looks the connection up in its network, whose zone is in reg3, as <see cref="PipelineTable.Conntrack"/> does.</summary>
    public static FlowAction Track { get; } = FlowAction.Ct(zoneField: s_zone, table: (byte)PipelineTable.ConntrackState);

    /// <summary>The traffic policy that applies to pods and other in-cluster clients at an address of this kind.</summary>
    public static TrafficPolicy PolicyOf(ServiceFrontend frontend, ServiceAddressKind kind) =>
        kind == ServiceAddressKind.Cluster ? frontend.InternalPolicy : TrafficPolicy.Cluster;

    public static IEnumerable<TrafficPolicy> PoliciesOf(ServiceFrontend frontend) =>
        frontend.Addresses.Select(address => PolicyOf(frontend, address.Kind)).Distinct().Order();

    public static uint IdOf(ServiceFrontend frontend, TrafficPolicy policy) => frontend.Id | (policy == TrafficPolicy.Local ? 1u << PolicyBit : 0);

    /// <summary>Whether a group has the structure of a Service group, for any Service.</summary>
    public static bool IsServiceGroup(GroupDescription group)
    {
        ArgumentNullException.ThrowIfNull(group);
        return group is { Type: GroupType.Select, Buckets.IsEmpty: false } && group.Buckets.All(bucket => bucket.Actions.FirstOrDefault() switch
        {
            CtAction { Commit: true } ct => ct.Zone == ServiceLayout.ServiceZone || ct == s_commit,
            SetFieldAction set => set.Field == ServiceLayout.AffinityEndpoint.Field
                || set.Field == ServiceLayout.Refused.Field && set.Mask == UInt128.One << ServiceLayout.Refused.Offset,
            GroupAction => true,
            null => group.Buckets.Length == 1,
            _ => false,
        });
    }

    /// <summary>Whether Open vSwitch has learned the flow for session affinity.</summary>
    public static bool IsLearned(Flow flow)
    {
        ArgumentNullException.ThrowIfNull(flow);
        return flow is { Table: (byte)ServiceLayout.AffinityTable } and ({ IdleTimeout: > 0 } or { HardTimeout: > 0 })
            && Cookie.TryRead(flow.Cookie, out var cookie) && cookie.Kind == ServicesFeature.FlowKind;
    }

    /// <summary>The frontend's groups, each before the groups that refer to it.</summary>
    public static IEnumerable<GroupDescription> For(ServiceFrontend frontend)
    {
        ArgumentNullException.ThrowIfNull(frontend);
        return PoliciesOf(frontend).SelectMany(policy => BuildGroups(frontend, IdOf(frontend, policy), BucketActions(frontend, policy)));
    }

    /// <summary>Translates a new connection to an endpoint.</summary>
    public static FlowAction DnatTo(ServiceEndpoint endpoint) => FlowAction.Ct(commit: true, zone: ServiceLayout.ServiceZone,
        table: (byte)ServiceLayout.EndpointConntrackTable, nat: NatAction.Dst(endpoint.Address.ToIPAddress(), portMin: endpoint.Port));

    /// <summary>
    /// Derives each endpoint's number from its address and port, so that it is stable when other endpoints change. On a collision, which has a probability of 1
    /// in 2^31, the later endpoint gets the next number.
    /// </summary>
    public static IEnumerable<(uint Number, ServiceEndpoint Endpoint)> NumberEndpoints(ImmutableArray<ServiceEndpoint> endpoints)
    {
        var taken = new HashSet<uint>();
        foreach (var endpoint in endpoints)
        {
            var bits = endpoint.Address.Bits;
            var mixed = ((ulong)bits ^ ((ulong)(bits >> 64) * 0x9E37_79B9_7F4A_7C15)) * 31 + endpoint.Port;
            var number = (uint)((mixed * 0xD6E8_FEB8_6659_FD93) >> 33);
            while (!taken.Add(number))
                number = (number + 1) & int.MaxValue;
            yield return (number | 1u << 31, endpoint);
        }
    }

    private static ImmutableArray<ActionList> BucketActions(ServiceFrontend frontend, TrafficPolicy policy)
    {
        ImmutableArray<ServiceEndpoint> endpoints = [.. frontend.EndpointsFor(policy)];
        if (endpoints.IsEmpty && !frontend.DropsWithoutEndpoints(policy))
            return [[FlowAction.Load(ServiceLayout.Refused, 1), Track]];
        // The packet is dropped. A pod's attempt is committed to conntrack first, as with kube-proxy, so that flow records show it.
        if (endpoints.IsEmpty)
            return [frontend.InternalPolicy == TrafficPolicy.Local ? [s_commit] : ActionList.Drop];
        return frontend.AffinitySeconds == 0
            ? [.. endpoints.Select(endpoint => ActionList.Create([DnatTo(endpoint)]))]
            : [.. NumberEndpoints(endpoints).Select(e => ActionList.Create(
                [FlowAction.Load(ServiceLayout.AffinityEndpoint, e.Number), FlowAction.Resubmit((byte)ServiceLayout.EndpointDnatTable)]))];
    }

    private static IEnumerable<GroupDescription> BuildGroups(ServiceFrontend frontend, uint id, ImmutableArray<ActionList> choices)
    {
        if (choices.Length <= MaxBuckets)
            return [Group(id, choices)];
        var parts = (choices.Length + MaxBuckets - 1) / MaxBuckets;
        int First(int part) => choices.Length * part / parts;
        var groups = Enumerable.Range(0, parts).Select(part => Group(id | (uint)(part + 1) << PartShift, choices[First(part)..First(part + 1)])).ToArray();
        return [.. groups, Group(id, [.. groups.Select(part => ActionList.Create([FlowAction.Group(part.Id)]))])];

        GroupDescription Group(uint number, ImmutableArray<ActionList> buckets) =>
            frontend.AffinitySeconds != 0 ? ClientHashGroup(number, buckets, frontend.IsV6)
            : frontend.Protocol != PortRange.Udp || buckets.Length == 1 ? ConnectionHashGroup(number, buckets)
            : ConnectionHashGroup(number, buckets) with { Selection = UdpPortHash(number, isPart: number != id, frontend.IsV6) };
    }

    /// <summary>A hash with the UDP port. Open vSwitch's default hashes omit it, so all sockets of a client would get the same endpoint.</summary>
    private static GroupSelection UdpPortHash(uint id, bool isPart, bool isV6) =>
        isPart ? GroupSelection.Hash(id, isV6 ? OxmField.Ipv6Src : OxmField.IpSrc, OxmField.UdpSrc) : GroupSelection.DatapathHash;

    /// <summary>
    /// A group that chooses by the client's address and <see cref="ServiceLayout.AffinitySeed"/>. Connections that begin together with a client's first one
    /// pass the group too, and must get the same endpoint.
    /// </summary>
    private static GroupDescription ClientHashGroup(uint id, ImmutableArray<ActionList> choices, bool isV6) =>
        new(id, GroupType.Select, [.. choices.Select((actions, i) => new GroupBucket((uint)i, 1, null, null, actions))])
        {
            Selection = GroupSelection.Hash(id, ServiceLayout.AffinitySeed.Field, isV6 ? OxmField.Ipv6Src : OxmField.IpSrc),
        };

    /// <summary>
    /// A group that chooses each bucket with nearly equal probability. Open vSwitch rounds the number of hash values up to a power of two, so of 12 buckets
    /// with equal weights, four would get two of 16 values and the others one. An extra bucket with a small weight makes it use more hash values.
    /// </summary>
    private static GroupDescription ConnectionHashGroup(uint id, ImmutableArray<ActionList> choices)
    {
        var isPowerOfTwo = BitOperations.IsPow2(choices.Length);
        var weight = isPowerOfTwo ? 1 : Math.Max(2, (HashValues - 1) / choices.Length);
        var buckets = choices.Select((actions, i) => new GroupBucket((uint)i, (ushort)weight, null, null, actions));
        return new GroupDescription(id, GroupType.Select,
            [.. buckets, .. isPowerOfTwo ? Array.Empty<GroupBucket>() : [new GroupBucket((uint)choices.Length, 1, null, null, choices[0])]]);
    }
}
