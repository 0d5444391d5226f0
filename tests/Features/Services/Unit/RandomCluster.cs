using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.Services.Tests;

/// <summary>Services and EndpointSlices of a small cluster, in which much collides.</summary>
internal sealed class RandomCluster(Random random)
{
    private static readonly DateTimeOffset Began = DateTimeOffset.UnixEpoch.AddYears(50);

    public static ImmutableArray<string> Places { get; } = ["here", "there", "elsewhere"];

    /// <summary>Addresses that several Services may claim.</summary>
    public static ImmutableArray<string> Shared { get; } = ["192.0.2.1", "192.0.2.2", "2001:db8::1"];

    public SortedDictionary<string, ServiceObject> Services { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, EndpointSliceObject> Slices { get; } = new(StringComparer.Ordinal);

    public static IEnumerable<Question> Questions =>
        from address in Enumerable.Range(0, 6).SelectMany(n => new[] { $"10.96.0.{n}", $"fd00:96::{n}" }).Concat(Shared).Append(null)
        from isV6 in address is null ? new[] { false, true } : [address.Contains(':')]
        from protocol in new[] { "TCP", "UDP" }
        from port in address is null ? Enumerable.Range(30000, 12) : Enumerable.Range(80, 3)
        from isFromOutside in new[] { false, true }
        select new Question(address, isV6, protocol, port, isFromOutside);

    /// <summary>Makes, changes or deletes an object.</summary>
    public (ServiceObject? Service, EndpointSliceObject? Slice, string Name, bool IsSlice) Step()
    {
        if (random.Next(3) == 0)
        {
            var number = random.Next(6);
            var name = $"s{number}";
            Services.Remove(name, out var old);
            return (random.Next(5) == 0 ? null : Services[name] = Service(name, number, old), null, name, false);
        }
        var slice = $"slice{random.Next(10)}";
        Slices.Remove(slice);
        return (null, random.Next(5) == 0 ? null : Slices[slice] = Slice(slice), slice, true);
    }

    private ServiceObject Service(string name, int number, ServiceObject? old)
    {
        var families = random.Next(4);
        var ports = Enumerable.Range(0, 3).Where(_ => random.Next(2) == 0)
            .Select(i => new ServicePort(80 + i % 2, $"p{i}", i == 2 ? "UDP" : i == 1 ? null : "TCP", random.Next(2) == 0 ? 30000 + 2 * number + i % 2 : null)).ToList();
        var spec = new ServiceSpec(
            ClusterIPs: number == 5 && random.Next(2) == 0 ? ["None"]
                : [.. families != 1 ? [$"10.96.0.{number}"] : Array.Empty<string>(), .. families is 0 or 1 ? [$"fd00:96::{number}"] : Array.Empty<string>()],
            Ports: [.. ports],
            ExternalIPs: [.. Shared.Where(_ => random.Next(4) == 0)],
            InternalTrafficPolicy: Policy(),
            ExternalTrafficPolicy: Policy());
        ImmutableArray<LoadBalancerIngress> ingress = [.. Shared.Where(_ => random.Next(4) == 0).Select(a => new LoadBalancerIngress(a, Pick(null, "VIP", "Proxy")))];
        var created = old?.Metadata.CreationTimestamp ?? Began.AddSeconds(random.Next(3));
        var labels = random.Next(8) == 0 ? ImmutableSortedDictionary<string, string>.Empty.Add("service.kubernetes.io/service-proxy-name", "other") : null;
        return new ServiceObject(
            new ObjectMeta(name, "default", CreationTimestamp: created, Labels: labels), spec, new ServiceStatus(new LoadBalancerStatus(ingress)));
    }

    private EndpointSliceObject Slice(string name)
    {
        var isV6 = random.Next(3) == 0;
        var hasHints = random.Next(2) == 0;
        // An address is in one slice only, so that it has one condition.
        var endpoints = Enumerable.Range(1, 5).Where(_ => random.Next(2) == 0).Select(i => new SliceEndpoint(
            [isV6 ? $"fd00:1:1{name[5..]}::{i}" : $"10.244.{name[5..]}.{i}"],
            Pick(null, new EndpointConditions(true), new EndpointConditions(false), new EndpointConditions(false, true, true),
                new EndpointConditions(false, false, true)),
            Pick([.. Places, null]),
            hasHints ? new EndpointHints(Hints(), random.Next(2) == 0 ? Hints() : null) : null));
        var ports = Enumerable.Range(0, 3).Select(i => new ServicePort(random.Next(9) == 0 ? null : 8080 + random.Next(2), $"p{i}", i == 2 ? "UDP" : "TCP"));
        return new EndpointSliceObject(
            new ObjectMeta(name, "default", Labels: ImmutableSortedDictionary<string, string>.Empty.Add("kubernetes.io/service-name", $"s{random.Next(6)}")),
            isV6 ? "IPv6" : "IPv4", [.. endpoints], [.. ports]);
    }

    private ImmutableArray<TopologyHint>? Hints() => random.Next(8) == 0 ? null : [.. Places.Where(_ => random.Next(2) == 0).Select(p => new TopologyHint(p))];

    private string? Policy() => Pick(null, "Cluster", "Local");

    private T Pick<T>(params T[] from) => from[random.Next(from.Length)];
}
