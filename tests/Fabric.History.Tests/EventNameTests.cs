using Fabric.Actors;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

/// <summary><c>fabric events --kind</c> also finds events that were stored in a legacy format before an upgrade was finalized.</summary>
public sealed class EventNameTests
{
    private static readonly string[] s_names = [.. NodeEvents.Catalog.Manifests.Select(NameOf).Distinct()];

    public static TheoryData<string> Samples => [.. NodeEventSamples.All.Keys];

    [Theory]
    [MemberData(nameof(Samples))]
    public void An_event_is_found_by_its_current_and_its_legacy_name(string sample)
    {
        var e = NodeEventSamples.All[sample];
        var expected = LevelsOf(e).Select(level => NameOf(NodeEvents.Catalog.ManifestOf(e, level))).Distinct().Order(StringComparer.Ordinal);
        foreach (var level in LevelsOf(e))
        {
            var written = new EventEnvelope
            {
                Stream = new PersistenceId("port", "c0ffee/eth0"), SequenceNr = 1, CommitId = new CommitId("test", 1, 1), Hlc = default, WallTime = default,
                Manifest = NodeEvents.Catalog.ManifestOf(e, level), Correlation = CorrelationId.None, Crc32C = 0,
                Payload = NodeEvents.Catalog.Encode(e, level),
            };
            Assert.Equal(expected, s_names.Where(n => new EventFilter(new EventQuery { Kind = n }, NodeEvents.Catalog).Matches(written)));
        }
    }

    private static IEnumerable<int> LevelsOf(IEvent e) => Enumerable.Sequence(NodeEvents.Catalog.LevelOf(e), FormatLevel.Newest, 1);

    private static string NameOf(string manifest) => manifest.Split('/')[0];
}
