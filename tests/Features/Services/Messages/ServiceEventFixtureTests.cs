using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Services;

namespace Fabric.Messages.Tests;

/// <summary>The same promise as <see cref="NodeEventFixtureTests"/> for the journal of Services.</summary>
[Trait("Feature", "services")]
public sealed class ServiceEventFixtureTests
{
    private static readonly ServicesChanged Sample = new(
        "EndpointSlice shop/web-5xq2r changed; Service shop/db is gone",
        [
            new(7, "shop", "web", "http", PortRange.Tcp, 80,
                [
                    new(IpAddress.Parse("10.96.0.10")), new(IpAddress.Parse("192.0.2.7"), ServiceAddressKind.External),
                    new(IpAddress.Parse("192.0.2.8"), ServiceAddressKind.LoadBalancer),
                ], 30080,
                [
                    new(IpAddress.Parse("10.244.1.5"), 8080, EndpointUse.Cluster | EndpointUse.Local), new(IpAddress.Parse("10.244.2.5"), 8080),
                    new(IpAddress.Parse("10.244.3.5"), 8080, EndpointUse.Cluster | EndpointUse.Terminating),
                ])
            {
                AffinitySeconds = 10800,
                InternalPolicy = TrafficPolicy.Local,
                ExternalPolicy = TrafficPolicy.Local,
                SourceRanges = [Cidr.Parse("198.51.100.0/24")],
                HealthCheckNodePort = 32000,
            },
            new(8, "shop", "dns", "", PortRange.Udp, 53, [new(IpAddress.Parse("fd00:96::a"))], 0, []),
        ],
        [4],
        [new(5, [new(IpAddress.Parse("fd00::5"), 53, EndpointUse.Local)], [new(IpAddress.Parse("fd00::6"), 53)])])
    {
        Scope = ServiceScope.Pods,
        HasSynced = true,
    };

    private static readonly Dictionary<string, ServicesChanged> s_samples = new(StringComparer.Ordinal)
    {
        ["services-changed-1"] = Sample,
        ["services-changed-1.batch"] = new ServicesChanged("", [], [4, 5, 6], []).WithCauses(id => [$"Service shop/{(id == 4 ? "db" : "web")} serves nothing"]),
        ["services-changed-1.remote"] = new("EndpointSlice shop/dns-7kq4z changed",
            [Sample.Frontends[1] with { InternalPolicy = TrafficPolicy.Local, HasOnlyRemoteEndpoints = true }], [], []),
    };

    public static TheoryData<string> Names => [.. Directory.GetFiles(Folder(), "*.json").Select(f => Path.GetFileNameWithoutExtension(f))];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_fixture_decodes_to_its_event_and_encodes_to_the_same_json(string name)
    {
        var stored = File.ReadAllText(Path.Combine(Folder(), name + ".json"));
        Assert.True(ServiceEvents.Catalog.TryDecode("services-changed/1", Encoding.UTF8.GetBytes(stored), out var decoded));
        Assert.Equal(s_samples[name].Frontends.AsEnumerable(), ((ServicesChanged)decoded).Frontends);
        foreach (var e in (IEvent[])[decoded, s_samples[name]])
            Assert.True(JsonNode.DeepEquals(JsonNode.Parse(stored), JsonNode.Parse(ServiceEvents.Catalog.Encode(e))), $"{e}");
    }

    [Fact]
    public void Every_manifest_has_a_fixture() =>
        Assert.All(ServiceEvents.Catalog.Manifests, manifest => Assert.True(File.Exists(Path.Combine(Folder(), manifest.Replace('/', '-') + ".json"))));

    private static string Folder([CallerFilePath] string here = "") => Path.Combine(Path.GetDirectoryName(here)!, "Fixtures", "Services");
}
