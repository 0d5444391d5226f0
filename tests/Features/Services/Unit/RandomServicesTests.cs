using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services.Agent;

namespace Fabric.Services.Tests;

[Trait("Feature", "services")]
public sealed class RandomServicesTests
{
    private static readonly EndpointSliceReader Reader = new("here", "here");

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Whoever_the_API_means_answers_each_connection(int seed)
    {
        var random = new Random(seed);
        var cluster = new RandomCluster(random);
        var (state, services) = (ServiceState.Empty, new ServiceTable(ServiceState.Empty));
        var journalled = state;
        var ids = new Dictionary<string, uint>();
        for (var step = 1; step <= 150; step++)
        {
            Tell(services, cluster.Step());
            if (random.Next(3) == 0)
                continue;
            if (random.Next(20) == 0)
                services = Restarted(state, cluster);
            while (services.HasChanged)
                state = services.Update(state, 1 + random.Next(3));
            if (random.Next(3) == 0)
            {
                journalled = state.EventsSince(journalled, "test", 1 + random.Next(20)).Aggregate(journalled, (s, e) => s.Apply(s.SequenceNr + 1, e));
                Assert.Empty(journalled.ChangesSince(state));
            }
            foreach (var question in RandomCluster.Questions)
            {
                var expected = ServiceOracle.Ask(cluster.Services.Values, cluster.Slices.Values, "here", "here", question);
                var answer = Answer(state, question);
                Assert.True(Text(expected) == Text(answer), $"seed {seed}, step {step}, {question}: {Text(answer)}, not {Text(expected)}");
            }
            var now = state.Frontends.ToDictionary(f => $"{f} {f.Protocol} {f.IsV6}", f => f.Id);
            Assert.All(now.Where(f => ids.ContainsKey(f.Key)), f => Assert.Equal(ids[f.Key], f.Value));
            ids = now;
        }
    }

    private static string Text(SortedSet<string>? endpoints) => endpoints is null ? "nobody" : string.Join(", ", endpoints);

    private static ServiceTable Restarted(ServiceState state, RandomCluster cluster)
    {
        var services = new ServiceTable(state);
        foreach (var (name, slice) in cluster.Slices)
            Tell(services, (null, slice, name, true));
        foreach (var (name, service) in cluster.Services)
            Tell(services, (service, null, name, false));
        return services;
    }

    private static void Tell(ServiceTable services, (ServiceObject? Service, EndpointSliceObject? Slice, string Name, bool IsSlice) change)
    {
        if (change.IsSlice)
            services.SetSlice("default", change.Name, change.Slice is { } slice ? Reader.Read(slice) : null);
        else
            services.SetService("default", change.Name, change.Service is { } service ? ServiceObjectReader.Read(service) : null);
    }

    private static SortedSet<string>? Answer(ServiceState state, Question asked)
    {
        var protocol = asked.Protocol == "UDP" ? PortRange.Udp : PortRange.Tcp;
        var address = asked.Address is { } text ? IpAddress.Parse(text) : (IpAddress?)null;
        var frontend = state.Frontends.SingleOrDefault(f => f.Protocol == protocol && f.IsV6 == asked.IsV6
            && (address is { } at ? f.Port == asked.Port && f.Addresses.Any(a => a.Address == at) : f.NodePort == asked.Port));
        if (frontend is null)
            return null;
        var isInternal = frontend.Addresses.Any(a => a.Address == address && a.Kind == ServiceAddressKind.Cluster);
        var policy = isInternal ? frontend.InternalPolicy : asked.IsFromOutside ? frontend.ExternalPolicy : TrafficPolicy.Cluster;
        return new SortedSet<string>(frontend.EndpointsFor(policy).Select(e => $"{e.Address} {e.Port}"), StringComparer.Ordinal);
    }
}
