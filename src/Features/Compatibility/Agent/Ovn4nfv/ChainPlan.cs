using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>A service function chain resolved to its current pods: whose packets each forwards, and by which routes. IPv4 only, as in Nodus.</summary>
/// <param name="Name">The object, as NAMESPACE/NAME.</param>
/// <param name="Networks">From left to right: the networks before the first pod, the one between each pair of pods, and those after the last pod.</param>
/// <param name="Hops">The pods, one fewer than there are elements of <paramref name="Networks"/>.</param>
/// <param name="Outside">The gateway at the right end for all other destinations; null if there is none.</param>
public sealed record ChainPlan(
    string Name, ImmutableArray<ImmutableArray<ChainNetwork>> Networks, ImmutableArray<ChainPod> Hops, IpAddress? Outside)
{
    private static readonly Cidr s_everything = new(IpAddress.V4(0), 0);

    /// <param name="name">The object, as NAMESPACE/NAME.</param>
    /// <param name="networkOf">Finds a network by its name or label in the chain; null if there is none.</param>
    /// <param name="networkAt">Finds a network by its subnet; null if there is none.</param>
    /// <param name="podsOf">The running pods that match a label selector, oldest first.</param>
    /// <exception cref="FormatException">The chain refers to an object that does not exist; the message names the field and the value.</exception>
    public static ChainPlan Of(
        string name, NetworkChain chain, Func<string, ChainNetwork?> networkOf, Func<Cidr, ChainNetwork?> networkAt,
        Func<string, IReadOnlyList<ChainPod>> podsOf)
    {
        ArgumentNullException.ThrowIfNull(chain);
        const string Field = "spec.routingSpec.networkChain";
        ImmutableArray<ImmutableArray<ChainNetwork>> networks =
        [
            End(chain.Head, chain.Left), .. chain.Between.Select(b => ImmutableArray.Create(Named(b))), End(chain.Tail, chain.Right),
        ];
        // There are two pods while a Deployment replaces its pod.
        ImmutableArray<ChainPod> hops =
        [
            .. chain.Hops.Select(h => podsOf(h) is [var pod, ..] ? pod
                : throw new FormatException($"{Field} passes through '{h}', and no running pod of namespace {chain.Namespace} has this label")),
        ];
        for (var i = 0; i < hops.Length; i++)
        {
            if (networks[i].Concat(networks[i + 1]).FirstOrDefault(n => hops[i].On(n) is null) is { } missing)
            {
                throw new FormatException($"{Field} passes through '{chain.Hops[i]}', and pod {hops[i]} has no interface on network {missing.Name}: "
                    + "name it in the pod's annotation k8s.plugin.opnfv.org/nfn-network");
            }
        }
        return new ChainPlan(name, networks, hops, chain.Right.Where(e => e.HasNetwork).Select(e => e.Gateway).FirstOrDefault(g => g is not null));

        ChainNetwork Named(string part) => networkOf(part) ?? throw new FormatException($"{Field} names '{part}', and there is no such network");

        ImmutableArray<ChainNetwork> End(string? named, ImmutableArray<ChainEnd> ends) =>
        [
            .. named is null ? [] : new[] { Named(named) },
            .. ends.Where(e => e.HasNetwork).Select(AtEnd),
        ];

        // ovn4nfv matches by subnet and ignores the name. Its own demo has the names of the two ends swapped.
        ChainNetwork AtEnd(ChainEnd end)
        {
            var named = end.Network is { } called ? networkOf(called.Value) : null;
            var there = end.Subnet is not { } subnet || named?.Subnet.Overlaps(subnet) == true ? named : networkAt(subnet);
            // Networks defined by Fabric's own CRD are not known here.
            if (there is null && named is null && end is { Network: { } own, Subnet: { } addresses })
                there = new ChainNetwork(own, addresses);
            if (there is null)
            {
                throw new FormatException(end.Subnet is { } unknownSubnet ? $"{end.Path}.subnet is {unknownSubnet}, and no network has these addresses"
                    : $"{end.Path}.networkName is '{end.Network}', and there is no such network");
            }
            return end.Gateway is not { } gateway || there.Subnet.Contains(gateway) ? there
                : throw new FormatException($"{end.Path}.gatewayIp must be an address of network {there.Name}, which has {there.Subnet}, not '{gateway}'");
        }
    }

    /// <summary>The pods that forward other pods' packets, for each network on which they do so.</summary>
    public IEnumerable<(NetworkName Network, NetworkTransit Transit)> Transits()
    {
        for (var i = 0; i < Hops.Length; i++)
        {
            foreach (var network in Networks[i].Concat(Networks[i + 1]))
            {
                var (hop, at) = (Hops[i], Hops[i].On(network)!);
                ImmutableArray<Cidr> sources = Outside is null
                    ? [.. Networks.SelectMany(n => n).Where(n => n.Name != network.Name).Select(n => n.Subnet).Distinct().Order()]
                    : [s_everything];
                yield return (network.Name, new NetworkTransit(Name, hop.ToString(), hop.Node, at.Mac, at.Address, sources));
            }
        }
    }

    /// <summary>The routes of a pod in the chain, grouped by outgoing network.</summary>
    public ILookup<NetworkName, PodRoute> RoutesOf(int hop)
    {
        var routes = new List<(NetworkName Network, PodRoute Route)>();
        for (var i = 0; i < Networks.Length; i++)
        {
            if (i != hop && i != hop + 1)
                routes.AddRange(Networks[i].Select(n => Towards(i < hop ? hop : hop + 1, i < hop ? hop - 1 : hop + 1, n.Subnet)));
        }
        if (Outside is { } outside)
        {
            routes.Add(hop == Hops.Length - 1
                ? (Networks[^1].First(n => n.Subnet.Contains(outside)).Name, new PodRoute(s_everything, outside))
                : Towards(hop + 1, hop + 1, s_everything));
        }
        return routes.ToLookup(r => r.Network, r => r.Route);

        // Between two pods there is one network.
        (NetworkName, PodRoute) Towards(int between, int next, Cidr destination) =>
            (Networks[between][0].Name, new PodRoute(destination, Hops[next].On(Networks[between][0])!.Address));
    }

    /// <summary>The routes that send an end pod's traffic into the chain.</summary>
    /// <param name="network">The pod's network, which is at one end of the chain.</param>
    public ImmutableArray<PodRoute> RoutesInto(ChainNetwork network, bool isLeft)
    {
        var first = Hops[isLeft ? 0 : ^1].On(network)!.Address;
        return
        [
            .. Networks.SelectMany(n => n).Where(n => n.Name != network.Name && (!isLeft || !Networks[0].Contains(n)))
                .Select(n => new PodRoute(n.Subnet, first)),
            .. isLeft && Outside is not null ? [new PodRoute(s_everything, first)] : ImmutableArray<PodRoute>.Empty,
        ];
    }
}

/// <summary>A network of a chain, with its IPv4 addresses.</summary>
public sealed record ChainNetwork(NetworkName Name, Cidr Subnet);

/// <summary>A pod in a chain, as read from the API server.</summary>
/// <param name="Interfaces">Its secondary interfaces.</param>
public sealed record ChainPod(string Namespace, string Name, string Uid, NodeName Node, ImmutableArray<ChainInterface> Interfaces)
{
    /// <summary>Its interface on the network; null if it has none.</summary>
    public ChainInterface? On(ChainNetwork network) => Interfaces.FirstOrDefault(i => network.Subnet.Contains(i.Address));

    public override string ToString() => $"{Namespace}/{Name}";
}

/// <param name="Address">Its IPv4 address.</param>
public sealed record ChainInterface(IpAddress Address, MacAddress Mac);
