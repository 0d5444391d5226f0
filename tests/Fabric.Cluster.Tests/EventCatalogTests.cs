using System.Text;
using System.Text.Json.Nodes;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.Cluster.Tests;

/// <summary>
/// What was ever written to a cluster journal can be read for ever: one stored example for each manifest.
/// </summary>
public sealed class EventCatalogTests
{
    /// <summary>By file name: manifest with '.' for '/', then perhaps a variant.</summary>
    public static TheoryData<string> Examples => [.. EventFixtures.OfCluster.Keys];

    [Theory]
    [MemberData(nameof(Examples))]
    public void The_stored_fixture_round_trips_unchanged(string example)
    {
        var stored = File.ReadAllBytes(EventFixtures.OfCluster[example]);
        var manifest = string.Join('/', example.Split('.').Take(2));
        Assert.True(ClusterEvents.Catalog.TryDecode(manifest, stored, out var e));
        // An upgrade is finalized in the form of its own level.
        if (!ClusterEvents.Catalog.Find(manifest)!.IsSuperseded)
            Assert.Equal(manifest, ClusterEvents.Catalog.ManifestOf(e, (e as MembershipEvent.UpgradeFinalized)?.Level ?? FormatLevel.Newest));
        Assert.NotEmpty(e.Describe());
        var again = JsonNode.Parse(ClusterEvents.Catalog.Encode(e));
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(stored), again), again!.ToJsonString());
    }

    [Fact]
    public void Every_manifest_has_a_fixture() =>
        Assert.Empty(ClusterEvents.Catalog.Manifests.Select(m => m.Replace('/', '.')).Except(EventFixtures.OfCluster.Keys));

    [Fact]
    public void An_unknown_manifest_is_reported_as_unknown() =>
        Assert.False(ClusterEvents.Catalog.TryDecode("member-up/99", Encoding.UTF8.GetBytes("{}"), out _));
}
