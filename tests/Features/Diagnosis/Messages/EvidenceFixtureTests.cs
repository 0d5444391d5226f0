using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Diagnosis;

namespace Fabric.Messages.Tests;

/// <summary>The same promise as <see cref="NodeEventFixtureTests"/> for the journal of evidence.</summary>
[Trait("Feature", "diagnosis")]
public sealed class EvidenceFixtureTests
{
    private const string FirstFixture = "evidence-recorded-1";

    private static readonly EventCatalog s_catalog = new EvidenceEvents().SeparateCatalog;

    [Fact]
    public void The_fixture_decodes_to_its_event_and_encodes_to_the_same_json()
    {
        var decoded = Decode();
        var encoded = s_catalog.Encode(decoded);

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored()), JsonNode.Parse(encoded)), Encoding.UTF8.GetString(encoded));
        // These values are stored by leaving them out.
        Assert.Equal((EndpointState.Ready, FaultKind.Underlay, ListenerScope.All),
            (decoded.Slices[0].Endpoints[0].State, decoded.Faults[0].Kind, decoded.Scans[0].Listeners[0].Scope));
    }

    [Fact]
    public void A_snapshot_of_many_chunks_has_the_Services_and_the_lasting_faults()
    {
        var sample = Decode();
        var state =
            EvidenceState.Empty.Apply(sample with { Services = [.. Enumerable.Range(0, 1000).Select(n => sample.Services[0] with { Name = $"s{n}" })] });

        var read = (EvidenceState)EvidenceJournal.Instance.Read(EvidenceJournal.Instance.ToSnapshot(state, 1));

        Assert.Equal((1000, 3), (read.Services.Count, read.Faults.Count));
        Assert.Equal(s_catalog.Encode(state.ToEvent()), s_catalog.Encode(read.ToEvent()));
    }

    [Fact]
    public void Pods_errors_and_routes_are_stored_too_and_a_snapshot_keeps_the_pods_that_exist()
    {
        const string Fixture = "evidence-recorded-1-pods";
        var decoded = Decode(Fixture);

        var snapshot = (EvidenceState)EvidenceJournal.Instance.Read(EvidenceJournal.Instance.ToSnapshot(EvidenceState.Empty.Apply(decoded), 1));

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored(Fixture)), JsonNode.Parse(s_catalog.Encode(decoded))));
        Assert.Equal(decoded.Pods!.Value[0], Assert.Single(snapshot.Pods.Values));
    }

    [Fact]
    public void Lags_are_stored_and_a_snapshot_keeps_the_ongoing_one()
    {
        const string Fixture = "evidence-recorded-1-lags";
        var decoded = Decode(Fixture);

        var snapshot = (EvidenceState)EvidenceJournal.Instance.Read(EvidenceJournal.Instance.ToSnapshot(EvidenceState.Empty.Apply(decoded), 1));

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored(Fixture)), JsonNode.Parse(s_catalog.Encode(decoded))));
        Assert.Equal(decoded.Lags!.Value[1].Period, snapshot.Lag?.Period);
    }

    [Fact]
    public void Route_conflicts_are_stored_and_a_snapshot_keeps_them_until_they_end()
    {
        const string Fixture = "evidence-recorded-1-route-conflicts";
        var decoded = Decode(Fixture);

        var snapshot = (EvidenceState)EvidenceJournal.Instance.Read(EvidenceJournal.Instance.ToSnapshot(EvidenceState.Empty.Apply(decoded), 1));

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored(Fixture)), JsonNode.Parse(s_catalog.Encode(decoded))));
        Assert.Equal(Assert.Single(decoded.RouteConflicts!.Ranges), Assert.Single(snapshot.RouteConflicts!.Ranges));
        Assert.Null(snapshot.Apply(decoded with { RouteConflicts = decoded.RouteConflicts with { Ranges = [] } }).RouteConflicts);
    }

    [Fact]
    public void The_facts_about_the_host_and_probes_are_stored()
    {
        const string Fixture = "evidence-recorded-1-host";
        var encoded = s_catalog.Encode(Decode(Fixture));

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Stored(Fixture)), JsonNode.Parse(encoded)), Encoding.UTF8.GetString(encoded));
    }

    private static EvidenceRecorded Decode(string fixture = FirstFixture)
    {
        Assert.True(s_catalog.TryDecode(Assert.Single(s_catalog.Manifests), Stored(fixture), out var decoded));
        return (EvidenceRecorded)decoded;
    }

    private static byte[] Stored(string fixture = FirstFixture, [CallerFilePath] string here = "") =>
        File.ReadAllBytes(Path.Combine(Path.GetDirectoryName(here)!, "Fixtures", "Evidence", $"{fixture}.json"));
}
