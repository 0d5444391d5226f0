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
        var ((manifest, payload), sample, catalog) = (EventFixtures.Stored(name), NodeEventSamples.All[name], NodeEvents.Catalog);
        var declaration = catalog.Find(manifest)!;

        Assert.True(catalog.TryDecode(manifest, payload, out var decoded));

        Assert.Equal((sample.GetType(), sample.Describe()), (decoded.GetType(), decoded.Describe()));
        AssertSameJson(catalog.Encode(sample), catalog.Encode(decoded));
        var isOnlyRead = declaration.IsSuperseded || catalog.Declarations.Any(d => d.Json.Type == sample.GetType() && d.Legacy?.Manifest == manifest);
        Assert.Equal(isOnlyRead, catalog.ManifestOf(sample, declaration.Level) != manifest);
        if (!isOnlyRead)
            AssertSameJson(payload, catalog.Encode(sample, declaration.Level));
    }

    [Fact]
    public void Every_manifest_has_a_fixture()
    {
        var missing = NodeEvents.Catalog.Manifests.Except(NodeEventSamples.All.Keys.Select(name => EventFixtures.Stored(name).Manifest));
        Assert.Empty(missing);
    }

    /// <summary>Until the upgrade is final, an agent can go back by one release and must read the journal that this version has written.</summary>
    [Fact]
    public void The_last_release_knows_every_manifest_that_is_written_before_the_upgrade_is_final() => Assert.Empty(
        NodeEventSamples.All.Values.Select(e => NodeEvents.Catalog.ManifestOf(e, FormatLevel.OldestWritten)).Except(s_released, StringComparer.Ordinal));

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

    private static void AssertSameJson(byte[] expected, byte[] actual) => Assert.True(
        JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(actual)),
        $"expected {Encoding.UTF8.GetString(expected)}\nbut it is {Encoding.UTF8.GetString(actual)}");

    private static string Folder([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "Fixtures");
}
