using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

/// <summary>Journals written by earlier versions must still replay to the state that was recorded with them.</summary>
public sealed class StoredJournalTests
{
    private const string NewVersion = "FABRIC_STORE_JOURNAL";

    private const int MaxBytes = 200 * 1024;

    private static readonly CancellationToken s_none = CancellationToken.None;

    public static TheoryData<string> Versions => [.. Directory.GetFiles(Folder(), "*.db").Select(f => Path.GetFileNameWithoutExtension(f))];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_stored_journal_still_replays_to_its_recorded_state(string version)
    {
        await using var stored = await StoredJournal.OpenAsync(Path.Combine(Folder(), $"{version}.db"));
        var state = NodeState.Initial;
        await foreach (var e in stored.History.ReadEventsAsync(1, stored.History.Extent.LastOrdering, s_none))
        {
            if (e.Ordering != state.Ordering + 1)
            {
                await MustNameEventOfRemovedFeatureAsync(stored.History, state.Ordering + 1);
                return;
            }
            state = state.Apply(e.Envelope, e.Event);
        }
        Assert.Equal(stored.History.Extent.LastOrdering, state.Ordering);

        var expected = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder(), $"{version}.json")))!;
        Assert.Empty(Missing(expected, JsonOf(state), "state"));
        var past = await stored.History.StateAtAsync((EventBound?)null, s_none);
        Assert.Empty(Missing(expected, JsonOf(past.State), "state from its snapshot"));
        var flows = await (await HistoricalResults.CreateAsync(stored.History, null, s_none)).GetFlowsAsync(s_none);
        Assert.Contains(flows.Flows, f => f.Match == "ip,in_port=64" && f.Actions == "resubmit(,20)");
        Assert.InRange(new FileInfo(Path.Combine(Folder(), $"{version}.db")).Length, 1, MaxBytes);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_redacted_bundle_of_a_stored_journal_still_replays(string version)
    {
        await using var stored = await StoredJournal.OpenAsync(Path.Combine(Folder(), $"{version}.db"));
        var bundle = stored.History.Path + JournalBundle.Extension;

        await JournalBundle.ExportAsync(stored.History, bundle, null, null, Redaction.WithKey("secret"), s_none);

        await using var redacted = await NodeHistory.OpenAsync(await JournalBundle.UnpackAsync(bundle, $"{bundle}.d", s_none), s_none);
        Assert.Equal(await StepsAsync(stored.History), await StepsAsync(redacted));

        static ValueTask<List<(Type Event, int Changes)>> StepsAsync(NodeHistory history) =>
            Replay.RunAsync(history, NodeState.Initial, history.Extent.LastOrdering, s_none)
                .Select(step => (step.Event.Event.GetType(), step.Changes.Length)).ToListAsync(s_none);
    }

    /// <summary>
    /// If an event type is in no stored journal, add a new journal and leave the existing ones unchanged:
    /// <c>FABRIC_STORE_JOURNAL=0.2.0 dotnet test tests/Fabric.History.Tests --filter StoredJournalTests</c> writes it.
    /// </summary>
    [Fact]
    public async Task Every_kind_of_event_is_in_a_stored_journal()
    {
        if (Environment.GetEnvironmentVariable(NewVersion) is { Length: > 0 } version)
            await StoreAsync(version);
        var known = new HashSet<string>(StringComparer.Ordinal);
        foreach (var file in Directory.GetFiles(Folder(), "*.db"))
        {
            await using var stored = await StoredJournal.OpenAsync(file);
            await foreach (var e in stored.History.ReadEventsAsync(1, stored.History.Extent.LastOrdering, s_none))
                known.Add(e.Envelope.Manifest);
        }
        var missing = NodeEvents.Catalog.Manifests.Except(known, StringComparer.Ordinal).ToArray();
        Assert.True(missing.Length == 0, $"no stored journal has {string.Join(", ", missing)}: run this test with {NewVersion}=VERSION, "
            + $"the release to come, and commit what it writes to {Folder()}");
    }

    /// <summary>An unknown event is acceptable only in a tree without its feature, whose folder has the event's fixture too.</summary>
    private static async Task MustNameEventOfRemovedFeatureAsync(NodeHistory history, long ordering)
    {
        var past = await history.StateAtAsync(new Moment(ordering, default, null), s_none);
        var manifest = Assert.Single(Regex.Matches(past.StopReason ?? "", $@"^event #{ordering} is (\S+), which this version does not know$")).Groups[1].Value;
        Assert.DoesNotContain(manifest.Replace('/', '-'), EventFixtures.OfNode.Keys);
    }

    private static async Task StoreAsync(string version)
    {
        var journal = Path.Combine(Folder(), $"{version}.db");
        Assert.False(File.Exists(journal), $"{journal} is there already, and a stored journal never changes");
        var state = await EveryEvent.WriteAsync(journal);
        await File.WriteAllTextAsync(Path.Combine(Folder(), $"{version}.json"),
            JsonOf(state).ToJsonString(new JsonSerializerOptions { WriteIndented = true }) + "\n");
    }

    /// <summary>Lists the expected values that are missing or different. Later versions may add fields.</summary>
    private static IEnumerable<string> Missing(JsonNode? expected, JsonNode? actual, string at) => (expected, actual) switch
    {
        (JsonObject had, JsonObject has) => had.SelectMany(p => Missing(p.Value, has[p.Key], $"{at}.{p.Key}")),
        (JsonArray had, JsonArray has) when had.Count == has.Count =>
            had.Zip(has).SelectMany((p, i) => Missing(p.First, p.Second, $"{at}[{i}]")),
        _ => JsonNode.DeepEquals(expected, actual)
            ? []
            : [$"{at}: {actual?.ToJsonString() ?? "null"} instead of {expected?.ToJsonString() ?? "null"}"],
    };

    private static JsonNode JsonOf(NodeState state) => JsonNode.Parse(NodeStateSnapshot.Of(state).Payload.Span)!;

    private static string Folder([CallerFilePath] string here = "") => Path.Combine(Path.GetDirectoryName(here)!, "Journals");

    /// <summary>Opens a temporary copy, because SQLite creates files beside a database even to read it.</summary>
    private sealed class StoredJournal(DirectoryInfo folder, NodeHistory history) : IAsyncDisposable
    {
        public NodeHistory History { get; } = history;

        public static async Task<StoredJournal> OpenAsync(string file)
        {
            var folder = Directory.CreateTempSubdirectory("fab-t");
            var copy = Path.Combine(folder.FullName, "journal.db");
            File.Copy(file, copy);
            return new StoredJournal(folder, await NodeHistory.OpenAsync(copy, s_none));
        }

        public async ValueTask DisposeAsync()
        {
            await History.DisposeAsync();
            folder.Delete(recursive: true);
        }
    }
}
