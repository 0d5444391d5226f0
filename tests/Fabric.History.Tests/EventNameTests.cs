using Fabric.Actors;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

/// <summary><c>fabric events --kind</c> also finds events that were stored in a legacy format.</summary>
public sealed class EventNameTests
{
    private static readonly string[] s_names = [.. NodeEvents.Catalog.Manifests.Select(NameOf).Distinct()];

    public static TheoryData<string> Samples => [.. NodeEventSamples.All.Keys];

    [Theory]
    [MemberData(nameof(Samples))]
    public void An_event_is_found_by_its_current_and_its_legacy_name(string sample)
    {
        var ((manifest, payload), type) = (EventFixtures.Stored(sample), NodeEventSamples.All[sample].GetType());
        var expected = NodeEvents.Catalog.Declarations.Where(declaration => declaration.Json.Type == type)
            .SelectMany(declaration => new[] { declaration.Manifest, declaration.Legacy?.Manifest }).Append(manifest).OfType<string>().Select(NameOf);
        var written = new EventEnvelope
        {
            Stream = new PersistenceId("port", "c0ffee/eth0"), SequenceNr = 1, CommitId = new CommitId("test", 1, 1), Hlc = default, WallTime = default,
            Manifest = manifest, Correlation = CorrelationId.None, Crc32C = 0, Payload = payload,
        };

        Assert.Equal(expected.Distinct().Order(StringComparer.Ordinal),
            s_names.Where(n => new EventFilter(new EventQuery { Kind = n }, NodeEvents.Catalog).Matches(written)));
    }

    private static string NameOf(string manifest) => manifest.Split('/')[0];
}
