using System.Buffers;
using Fabric.Messages;

namespace Fabric.Services.Tests;

[Trait("Feature", "services")]
public sealed class ServiceStateTests
{
    private static readonly ServiceFrontend Web = new(
        300, "shop", "web", "http", PortRange.Tcp, 80, [ServiceAddress.Parse("10.96.0.10"), ServiceAddress.Parse("loadbalancer 192.0.2.8")], 30080,
        [ServiceEndpoint.Parse("10.244.1.5:8080 local"), ServiceEndpoint.Parse("10.244.2.5:8080")])
    {
        AffinitySeconds = 10800,
        ExternalPolicy = TrafficPolicy.Local,
        SourceRanges = [Cidr.Parse("198.51.100.0/24")],
        HealthCheckNodePort = 32000,
    };

    private static ServicesChanged Nothing { get; } = new("a test", [], [], []);

    [Theory]
    [InlineData("10.244.1.5:8080", EndpointUse.Cluster)]
    [InlineData("10.244.1.5:8080 local", EndpointUse.Cluster | EndpointUse.Local)]
    [InlineData("10.244.1.5:8080 only-local terminating", EndpointUse.Local | EndpointUse.Terminating)]
    [InlineData("[fd00::5]:443 terminating", EndpointUse.Cluster | EndpointUse.Terminating)]
    public void An_endpoints_text_is_read_as_it_was_written(string text, EndpointUse use)
    {
        var endpoint = ServiceEndpoint.Parse(text);
        Assert.Equal((use, text), (endpoint.Use, endpoint.ToString()));
    }

    [Theory]
    [InlineData("10.244.1.5")]
    [InlineData("fd00::5:443")]
    [InlineData("[10.244.1.5]:443")]
    [InlineData("10.244.1.5:65536")]
    [InlineData("10.244.1.5:80 remote")]
    [InlineData(" local")]
    public void What_is_no_endpoint_is_refused(string text) => Assert.False(ServiceEndpoint.TryParse(text, null, out _));

    [Fact]
    public void A_change_of_endpoints_leaves_the_rest_of_the_frontend()
    {
        var before = ServiceState.Empty.Apply(1, Nothing with { Frontends = [Web], Scope = ServiceScope.Pods, HasSynced = true });
        var change = new EndpointsChanged(
            300, [ServiceEndpoint.Parse("10.244.2.5:8080 terminating"), ServiceEndpoint.Parse("10.244.0.9:8080")], [ServiceEndpoint.Parse("10.244.1.5:8080")]);
        var after = before.Apply(2, Nothing with { Endpoints = [change] });
        Assert.Equal(["10.244.0.9:8080", "10.244.2.5:8080 terminating"], after.Find(300)!.Endpoints.Select(e => e.ToString()));
        Assert.True(Web.EqualsExceptEndpoints(after.Find(300)));
        Assert.Equal([new FrontendChange(Web, after.Find(300))], after.ChangesSince(before));
        Assert.Equal((2, ServiceScope.Pods, true), (after.SequenceNr, after.Scope, after.HasSynced));
    }

    [Fact]
    public void Event_and_snapshot_bring_back_the_same()
    {
        var change = Nothing with { Frontends = [Web], Scope = ServiceScope.Pods, HasSynced = true };
        Assert.True(ServiceEvents.Catalog.TryDecode("services-changed/1", ServiceEvents.Catalog.Encode(change), out var e));
        Assert.Equal(Web, Assert.Single(Assert.IsType<ServicesChanged>(e).Frontends));
        var state = ServiceState.Empty.Apply(4, change);
        var read = ServiceStateSnapshot.Read(ServiceStateSnapshot.Write(state));
        Assert.Empty(read.ChangesSince(state));
        Assert.Equal((4, ServiceScope.Pods, true, 300u), (read.SequenceNr, read.Scope, read.HasSynced, read.LastId));
    }

    [Fact]
    public void A_large_snapshot_is_written_in_pieces_and_is_whole()
    {
        var many = Enumerable.Range(1, 1000).Select(id => Web with { Id = (uint)id, Port = (ushort)id });
        var state = ServiceState.Empty.Apply(7, Nothing with { Frontends = [.. many], Scope = ServiceScope.All, HasSynced = true });
        var output = new ArrayBufferWriter<byte>();
        Assert.InRange(ServiceStateSnapshot.Write(state, output).Count(), 5, 100);
        var read = ServiceStateSnapshot.Read(output.WrittenSpan);
        Assert.Empty(read.ChangesSince(state));
        Assert.Equal((7, ServiceScope.All, true, 1000u), (read.SequenceNr, read.Scope, read.HasSynced, read.LastId));
    }

    [Fact]
    public void Random_changes_are_found_again_between_any_two_states()
    {
        var random = new Random(20261221);
        var states = new List<(ServiceState State, SortedDictionary<uint, ServiceFrontend> Expected)> { (ServiceState.Empty, []) };
        for (var step = 1; step < 200; step++)
        {
            var (state, before) = states[^1];
            var expected = new SortedDictionary<uint, ServiceFrontend>(before);
            var removed = expected.Keys.Where(_ => random.Next(20) == 0).ToList();
            removed.ForEach(id => expected.Remove(id));
            var set = Enumerable.Range(0, random.Next(4)).Select(_ => Web with { Id = (uint)random.Next(1, 2000), Port = (ushort)random.Next(1, 4) })
                .DistinctBy(f => f.Id).Where(f => !removed.Contains(f.Id)).ToList();
            set.ForEach(f => expected[f.Id] = f);
            states.Add((state.Apply(step, Nothing with { Frontends = [.. set], Removed = [.. removed] }), expected));
        }
        Assert.All(states, s => Assert.Equal(s.Expected.Values, s.State.Frontends));
        for (var pair = 0; pair < 500; pair++)
        {
            var (old, @new) = (states[random.Next(states.Count)], states[random.Next(states.Count)]);
            var differences = old.Expected.Keys.Union(@new.Expected.Keys).Order()
                .Select(id => new FrontendChange(old.Expected.GetValueOrDefault(id), @new.Expected.GetValueOrDefault(id))).Where(c => c.Old != c.New);
            Assert.Equal(differences, @new.State.ChangesSince(old.State));
        }
    }
}
