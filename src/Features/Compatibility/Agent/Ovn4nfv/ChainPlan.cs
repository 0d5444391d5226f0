using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// A chain with the pods that it leads through now. It says whose packets each of them passes on, and by which routes. Chains are for IPv4, as those of
/// Nodus are.
/// </summary>
/// <param name="Name">The object, as NAMESPACE/NAME.</param>
/// <param name="Networks">From left to right: those left of the first pod, then the one between each two pods, then those right of the last one.</param>
/// <param name="Hops">The pods, one fewer than there are elements of <paramref name="Networks"/>.</param>
/// <param name="Outside">The machine on the right that leads on to everywhere else; null if there is none.</param>
public sealed record ChainPlan(
    string Name, ImmutableArray<ImmutableArray<ChainNetwork>> Networks, ImmutableArray<ChainPod> Hops, IpAddress? Outside)
{
    private static readonly Cidr s_everything = new(IpAddress.V4(0), 0);

    /// <param name="name">The object, as NAMESPACE/NAME.</param>
    /// <param name="networkOf">Finds a network by what the chain calls it; null if there is none.</param>
    /// <param name="networkAt">Finds a network by addresses that are its own; null if there is none.</param>
    /// <param name="podsOf">The running pods that a label selector means, the oldest first.</param>
    /// <exception cref="FormatException">Something that the chain names is not there; the message names the field and the value.</exception>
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
        // While a deployment replaces its pod there are two.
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

        // ovn4nfv goes by the subnet and does not read the name. Its own demo has the names of both ends the wrong way round.
        ChainNetwork AtEnd(ChainEnd end)
        {
            var named = end.Network is { } called ? networkOf(called.Value) : null;
            var there = end.Subnet is not { } subnet || named?.Subnet.Overlaps(subnet) == true ? named : networkAt(subnet);
            // Networks of Fabric's own kind are not known here.
            if (there is null && named is null && end is { Network: { } own, Subnet: { } addresses })
                there = new ChainNetwork(own, addresses);
            if (there is null)
            {
                throw new FormatException(end.Subnet is { } nowhere ? $"{end.Path}.subnet is {nowhere}, and no network has these addresses"
                    : $"{end.Path}.networkName is '{end.Network}', and there is no such network");
            }
            return end.Gateway is not { } gateway || there.Subnet.Contains(gateway) ? there
                : throw new FormatException($"{end.Path}.gatewayIp must be an address of network {there.Name}, which has {there.Subnet}, not '{gateway}'");
        }
    }

    /// <summary>The pods that pass on packets of others, for each network where they do.</summary>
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

    /// <summary>The routes of a pod that the chain leads through, by the network that they lead out to.</summary>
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

    /// <summary>The routes by which a pod at an end uses the chain.</summary>
    /// <param name="network">The network that the pod is on; the chain has an end there.</param>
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

/// <summary>A pod that a chain leads through, as the API has it.</summary>
/// <param name="Interfaces">Its further interfaces.</param>
public sealed record ChainPod(string Namespace, string Name, string Uid, NodeName Node, ImmutableArray<ChainInterface> Interfaces)
{
    /// <summary>Its interface on the network; null if it has none.</summary>
    public ChainInterface? On(ChainNetwork network) => Interfaces.FirstOrDefault(i => network.Subnet.Contains(i.Address));

    public override string ToString() => $"{Namespace}/{Name}";
}

/// <param name="Address">Its IPv4 address.</param>
public sealed record ChainInterface(IpAddress Address, MacAddress Mac);
