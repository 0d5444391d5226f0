using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;

namespace Fabric.Messages.Tests;

/// <summary>Every event that was ever released keeps a stored fixture that must still decode.</summary>
public sealed class NodeEventFixtureTests
{
    private static readonly string[] s_released = File.ReadAllLines(Path.Combine(Folder(), "released-manifests.txt"));

    public static TheoryData<string> Names => [.. NodeEventSamples.All.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_fixture_decodes_to_its_event_and_encodes_to_the_same_json(string name)
    {
        var stored = File.ReadAllText(EventFixtures.OfNode[name]);
        Assert.True(NodeEvents.Catalog.TryDecode(ManifestOf(name), Encoding.UTF8.GetBytes(stored), out var decoded));
        var sample = NodeEventSamples.All[name];
        Assert.Equal(sample.GetType(), decoded.GetType());
        var level = s_released.Contains(ManifestOf(name)) ? FormatLevel.First : NodeEvents.Catalog.Find(ManifestOf(name))!.Level;
        var at = JsonNode.Parse(stored)!["hlc"] is { } hlc ? Hlc.Parse(hlc.GetValue<string>()) : default;
        Assert.Equal(ManifestOf(name), NodeEvents.Catalog.ManifestOf(decoded, level));
        AssertSameJson(stored, NodeEvents.Catalog.Encode(decoded, level, at));
        AssertSameJson(stored, NodeEvents.Catalog.Encode(sample, level, at));
        Assert.Equal(sample.Describe(), decoded.Describe());
    }

    [Fact]
    public void Every_manifest_has_a_fixture()
    {
        var missing = NodeEvents.Catalog.Manifests.Except(NodeEventSamples.All.Keys.Select(ManifestOf), StringComparer.Ordinal);
        Assert.Empty(missing);
    }

    /// <summary>Until the upgrade is final, an agent can go back by one release and must read the journal that this version has written.</summary>
    [Fact]
    public void The_last_release_knows_every_manifest_that_is_written_before_the_upgrade_is_final() => Assert.Empty(
        NodeEventSamples.All.Values
            // A pool grows only after that.
            .Where(e => e is not (PoolEvent.BlockAdded or PoolEvent.BlockRemoved))
            .Select(e => NodeEvents.Catalog.ManifestOf(e, FormatLevel.First)).Except(s_released, StringComparer.Ordinal));

    [Fact]
    public void The_catalogs_have_the_newest_level() =>
        Assert.Equal((FormatLevel.Newest, FormatLevel.Newest), (NodeEvents.Catalog.Level, ClusterEvents.Catalog.Level));

    [Fact]
    public void Every_stored_fixture_is_tested() => Assert.Empty(EventFixtures.OfNode.Keys.Except(NodeEventSamples.All.Keys, StringComparer.Ordinal));

    [Fact]
    public void An_unknown_manifest_is_not_decoded() =>
        Assert.False(NodeEvents.Catalog.TryDecode("from-the-future/9", "{}"u8, out _));

    [Fact]
    public void A_payload_that_lacks_what_its_manifest_promises_is_damage() =>
        Assert.Throws<System.Text.Json.JsonException>(() => NodeEvents.Catalog.TryDecode("detached/1", "{}"u8, out _));

    [Fact]
    public void Texts_are_not_stored_with_their_event()
    {
        var e = new FlowEvent.FlowsChanged([], [5], "test", default, default) { Texts = [(5, "table=0 actions=drop")] };
        Assert.DoesNotContain("actions", Encoding.UTF8.GetString(NodeEvents.Catalog.Encode(e)), StringComparison.Ordinal);
    }

    private static string ManifestOf(string name)
    {
        var first = name.Split('.')[0];
        var dash = first.LastIndexOf('-');
        return $"{first[..dash]}/{first[(dash + 1)..]}";
    }

    private static void AssertSameJson(string expected, byte[] actual) => Assert.True(
        JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(actual)),
        $"expected {expected}\nbut it is {Encoding.UTF8.GetString(actual)}");

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "Fixtures");
}
