using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.TestSetup;

namespace Fabric.Cli.Tests;

/// <summary>Journals and flow records whose strings end with <see cref="Marker.Text"/>.</summary>
public sealed class MarkedJournals : IAsyncLifetime
{
    public const string Client = $"default/web{Marker.Text}", Server = $"default/db{Marker.Text}";

    /// <summary>A namespace stays, so that NAMESPACE/NAME still matches its parts. A bridge's name is part of persistence ids.</summary>
    private static readonly string[] s_unmarked = ["namespace", "bridge"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private WrittenNode _node = null!;

    /// <summary>A node with a denied connection, and with the sample events of each feature's journal.</summary>
    public string Incident => _node.Path;

    /// <summary>Has each type of event of a node's journal.</summary>
    public string AllEvents => Path.Combine(_folder.FullName, "journal.db");

    public async Task InitializeAsync()
    {
        await EveryEvent.WriteAsync(AllEvents, e => Mark(NodeEvents.Catalog, e));
        var clock = new WrittenClock();
        _node = await WrittenNode.MakeAsync(1, clock);
        await _node.AttachAsync(Client);
        await _node.AttachAsync(Server);
        await _node.ChangePoliciesAsync((PoliciesChanged)Mark(NodeEvents.Catalog, SamplePolicies.All with { Rules = [.. SamplePolicies.All.Rules
            .Select(rule => rule with { Action = PolicyAction.Deny })] }));
        foreach (var journal in FeatureJournal.All)
        {
            foreach (var (index, e) in SamplesOf(journal.Events.SeparateCatalog!).Index())
                await WrittenFeatureJournal.AppendAsync(journal, _node, index + 1, clock.Next(), Mark(journal.Events.SeparateCatalog!, e));
        }
        var flow = new TrafficFlow(EndOf(Client, "10.244.1.11"), EndOf(Server, "10.244.1.12"), PortRange.Tcp, 22)
        {
            Ingress = new TrafficDecision(TrafficVerdict.Denied, Marker.Text, $"NetworkPolicy default/db{Marker.Text}", Marker.Text),
        };
        var now = clock.Next();
        using var records = TrafficWriter.Open(Path.Combine(Path.GetDirectoryName(Incident)!, TrafficFile.Name));
        records.Write([Flows.Record(flow, 3, _node.Name, now)], [], now.AddSeconds(5));
    }

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private TrafficEnd EndOf(string pod, string address) => Flows.Pod(pod.Split('/')[1], address, _node.Name, "default");

    /// <summary>The fixtures of a catalog, with their pod replaced by one of this node.</summary>
    private IEnumerable<IEvent> SamplesOf(EventCatalog catalog) =>
        from manifest in catalog.Manifests
        from file in Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "feature-events"), $"{manifest.Replace('/', '-')}.json")
        select Decode(catalog, manifest,
            File.ReadAllText(file).Replace("0123456789ab/eth0", $"{_node.State.Ports.Keys.First()}", StringComparison.Ordinal))!;

    /// <summary>Marks each string that the event's type accepts with the marker. Addresses, enums and validated names refuse it.</summary>
    private static IEvent Mark(EventCatalog catalog, IEvent e)
    {
        var (manifest, json) = (catalog.ManifestOf(e), JsonNode.Parse(catalog.Encode(e))!);
        foreach (var value in StringsIn(json).ToList())
        {
            var marked = JsonValue.Create($"{value}{Marker.Text}");
            value.ReplaceWith<JsonNode>(marked);
            if (Decode(catalog, manifest, json.ToJsonString()) is { } accepted)
                e = accepted;
            else
                marked.ReplaceWith(value);
        }
        return e;
    }

    private static IEnumerable<JsonNode> StringsIn(JsonNode? node) => node switch
    {
        JsonObject members => members.Where(member => !s_unmarked.Contains(member.Key)).SelectMany(member => StringsIn(member.Value)),
        JsonArray items => items.SelectMany(StringsIn),
        _ => node?.GetValueKind() == JsonValueKind.String ? [node] : [],
    };

    private static IEvent? Decode(EventCatalog catalog, string manifest, string json)
    {
        try
        {
            return catalog.TryDecode(manifest, Encoding.UTF8.GetBytes(json), out var e) ? e : null;
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            return null;
        }
    }
}
