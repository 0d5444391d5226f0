using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Tests;

namespace Fabric.History.Tests;

public sealed class RedactionTests
{
    private readonly Redaction _redaction = Redaction.WithKey("secret");

    [Theory]
    [InlineData("set_field:{0}->tun_dst", "172.30.7.2")]
    [InlineData("set_field:{0}->tun_ipv6_dst", "fd00:90:7::2")]
    [InlineData("set_field:{0}->eth_dst", "0a:58:0a:f4:01:0b")]
    [InlineData("nat(dst={0}:8080)", "10.244.2.5")]
    [InlineData("nat(dst=[{0}]:8080)", "fd00:244:1::5")]
    [InlineData("https://{0}:6443/api", "172.30.7.9")]
    [InlineData("no route to {0}: unreachable", "172.30.7.2")]
    [InlineData("no route to {0}: unreachable", "fd00:90:7::2")]
    [InlineData("its MAC is {0}: changed", "0a:58:0a:f4:01:0b")]
    [InlineData("the VTEP is {0}.", "fd00:90:7::2")]
    [InlineData("pods {0}.", "10.244.2.0/24")]
    [InlineData("{0}:8080", "fd00:90:7:1:2:3:4:5")]
    [InlineData("1:2:{0}", "172.30.7.2")]
    public void An_address_gets_the_same_pseudonym_in_any_context(string context, string address)
    {
        var pseudonym = _redaction.Redact(address);

        Assert.NotEqual(address, pseudonym);
        Assert.Equal(context.Replace("{0}", pseudonym, StringComparison.Ordinal), _redaction.Redact(context.Replace("{0}", address, StringComparison.Ordinal)));
    }

    [Fact]
    public void An_IPv4_mapped_address_gets_the_pseudonym_of_its_IPv4_address() =>
        Assert.EndsWith(_redaction.Redact("172.30.7.2"), _redaction.Redact("::ffff:172.30.7.2"), StringComparison.Ordinal);

    [Theory]
    [InlineData("/user/entities/port:{0}:eth0")]
    [InlineData("{0}:1:2")]
    [InlineData("1:2:{0}")]
    [InlineData("containerd://{0}")]
    [InlineData("port/{0}/eth0")]
    public void A_container_id_gets_the_same_pseudonym_in_any_context(string context)
    {
        const string Id = "3e499e752620c6a90ed59a200a18132411045ba50ea06c76673ecd53298e5151";

        var redacted = _redaction.Redact(context.Replace("{0}", Id, StringComparison.Ordinal));

        Assert.DoesNotContain(Id, redacted, StringComparison.Ordinal);
        Assert.Contains(_redaction.Redact(Id), redacted, StringComparison.Ordinal);
    }

    [Fact]
    public void A_hexadecimal_address_in_a_learn_action_gets_the_same_pseudonym() => Assert.Equal(
        $"load:0x{IpAddress.Parse(_redaction.Redact("172.30.7.2")).Bits:x}->NXM_NX_TUN_IPV4_DST[]", _redaction.Redact("load:0xac1e0702->NXM_NX_TUN_IPV4_DST[]"));

    public static TheoryData<string> StreamsOfNodes =>
        [.. InstalledFeatures.Of<FeatureEvents>().Select(f => f.StreamKind).OfType<string>().Concat(["node", "node-networks", "tunnel"])
            .Select(k => $"{k}/berlin")];

    [Theory]
    [MemberData(nameof(StreamsOfNodes))]
    public void A_stream_that_a_payload_names_gets_the_pseudonym_of_its_node(string stream)
    {
        var payload = Redact("cluster-event-observed/1", $$"""{"source":"{{stream}}"}""");

        Assert.Equal($$"""{"source":"{{stream.Replace("berlin", _redaction.Learn("node", "berlin"), StringComparison.Ordinal)}}"}""", payload);
    }

    [Theory]
    [InlineData("members", "node")]
    [InlineData("former", "uid")]
    public void A_key_of_a_stored_cluster_state_gets_the_pseudonym_of_the_value_that_it_repeats(string map, string property)
    {
        var state = new JsonObject { [map] = new JsonObject { ["berlin.example"] = new JsonObject { [property] = "berlin.example" } } };

        var redacted = Redact("followed-membership/1", new JsonObject { ["state"] = state }.ToJsonString());

        var (key, entry) = Assert.Single(JsonNode.Parse(redacted)!["state"]![map]!.AsObject());
        Assert.DoesNotContain("berlin", key, StringComparison.Ordinal);
        Assert.Equal(key, $"{entry![property]}");
    }

    [Fact]
    public void A_marker_in_any_string_or_key_of_any_event_or_state_is_replaced()
    {
        const string Marker = "zqxmark";
        string[] forms =
            ["{0}", "{1}-{0}", "{1} {0}", "{1}/{0}", "{0}/{1}", "{1}@{0}", "pods {0}=a,b in (c,{0})", "Pod {0}/{0} and Thing {0}", "{1}.{0}.example", "ü{0}"];
        var leaks = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var (file, json) in Fixtures())
        {
            foreach (var form in forms)
            {
                var planted =
                    Plant(JsonNode.Parse(json), text => string.Format(CultureInfo.InvariantCulture, form, Marker, text), plantsKeys: form == forms[1]);
                // With the type that it was written from, and as a version would see it that does not know the manifest.
                foreach (var manifest in (string[])[ManifestOf(file), "unknown/1"])
                    leaks.UnionWith(Regex.Matches(Redact(manifest, planted!.ToJsonString()), $".{{0,30}}{Marker}").Select(leak => $"{file}: {leak}"));
            }
        }
        Assert.Empty(leaks);

        // Public keys have a fixed form, and name nothing.
        static JsonNode? Plant(JsonNode? node, Func<string, string> plant, bool plantsKeys) => node switch
        {
            JsonObject members => new JsonObject(members.Where(m => !m.Key.EndsWith("Key", StringComparison.Ordinal))
                .Select(m => KeyValuePair.Create(plantsKeys && m.Value is not JsonObject ? plant(m.Key) : m.Key, Plant(m.Value, plant, plantsKeys)))),
            JsonArray items => new JsonArray([.. items.Select(item => Plant(item, plant, plantsKeys))]),
            JsonValue value when value.TryGetValue(out string? text) => plant(text),
            _ => node?.DeepClone(),
        };
    }

    [Fact]
    public void A_name_that_is_an_ordinary_word_is_replaced_in_every_event_and_state()
    {
        const string Word = "backup";
        const string SampleNames =
            @"\b(shop|web|db|public|billing|blue|tor|databases|sql|http|main|gvisor|alice|sfc|slb|mirror-1|br1|eth1|docker0|dummy0|example)\b";
        Assert.Equal(Word, _redaction.Redact(Word));

        var leaks = from fixture in Fixtures()
                    let json = Encoding.UTF8.GetBytes(Regex.Replace(fixture.Json, SampleNames, Word))
                    let snapshot = new Snapshot(new PersistenceId("bridge", "b"), 1, ManifestOf(fixture.File), default, json)
                    from leak in Regex.Matches(RedactAlone(snapshot), $".{{0,40}}{Word}")
                    select $"{fixture.File}: {leak}";

        Assert.True(!leaks.Any(), string.Join('\n', leaks));

        static string RedactAlone(Snapshot snapshot)
        {
            var redaction = Redaction.WithKey("secret");
            redaction.Prescan(snapshot);
            return Encoding.UTF8.GetString(redaction.RewriteSnapshot(snapshot).Payload.Span);
        }
    }

    [Theory]
    [InlineData("NetworkPolicy team/backup is invalid", "team|backup")]
    [InlineData("pod team/backup is gone", "team|backup")]
    [InlineData("AddressPool public is full", "public")]
    [InlineData("no pool 'public'", "public")]
    [InlineData("allow-admin is invalid", "allow|admin")]
    [InlineData("no answer for backup.internal", "backup|internal")]
    [InlineData("no answer for 10-244-1-5", "244")]
    [InlineData("reg9=0x9185d147 actions=set_field:0x9185d147->reg9", "185d147")]
    [InlineData("no route to 2001:DB8:77:1:A8BB:CCFF:FE12:3456 or 0A:58:0A:F4:01:0B", "(?i)db8|a8bb|3456|f4:01")]
    [InlineData("fe80::9c1e:4a7:5e6f:7a8b ff02::1:ff6f:7a8b 33:33:ff:6f:7a:8b", "9c1e|7a:?8b")]
    public void Free_text_loses_names_that_were_never_learned_and_all_parts_of_addresses(string text, string secrets) =>
        Assert.DoesNotMatch(secrets, _redaction.Redact(text));

    [Fact]
    public void A_name_after_a_known_namespace_is_replaced()
    {
        _redaction.Learn("ns", "team");

        Assert.DoesNotContain("backup", _redaction.Redact("team/backup is gone"), StringComparison.Ordinal);
    }

    [Fact]
    public void Every_redacted_event_can_still_be_read_in_each_format() => Assert.All(
        from fixture in NodeEventSamples.All.Keys.Select(EventFixtures.Stored)
        select new Snapshot(new PersistenceId("bridge", "b"), 1, fixture.Manifest, default, fixture.Payload),
        stored => Assert.True(NodeEvents.Catalog.TryDecode(stored.Manifest, _redaction.RewriteSnapshot(stored).Payload.Span, out _)));

    [Fact]
    public void A_selector_keeps_its_syntax_and_its_label_values_are_replaced()
    {
        var redacted = JsonNode.Parse(Redact("policies-changed/1", """{"sets":[{"set":"pods app=web,tier in (db,cache) in namespace shop"}]}"""));

        Assert.Equal($"pods app={_redaction.RedactLabel("web")},tier in ({_redaction.RedactLabel("db")},{_redaction.RedactLabel("cache")}) "
            + $"in namespace {_redaction.Learn("ns", "shop")}", $"{redacted!["sets"]![0]!["set"]}");
    }

    [Theory]
    [InlineData("Control Detection Time Expired")]
    [InlineData("Administratively Down")]
    [InlineData("Disk quota exceeded")]
    [InlineData("warn: Unhandled exception")]
    [InlineData("""{"Timestamp":"","EventId":0,"LogLevel":"Information","Category":"Fabric.Agent.Cluster.StoreContact","State":{"{OriginalFormat}":""}}""")]
    public void Common_messages_of_other_programs_are_kept(string message) => Assert.Equal(message, _redaction.Redact(message));

    [Fact]
    public void A_stack_trace_keeps_its_method_signatures_and_the_rest_is_redacted()
    {
        const string Frame = "   at Fabric.History.NodeHistory.BisectAsync(PersistenceId stream, Predicate`1 predicate)";

        var redacted = _redaction.Redact($"no pod zqx {Frame} in /zqx/a.cs:line 7");

        Assert.Contains(Frame, redacted, StringComparison.Ordinal);
        Assert.DoesNotContain("zqx", redacted, StringComparison.Ordinal);
    }

    private string Redact(string manifest, string json) => Encoding.UTF8.GetString(
        _redaction.RewriteSnapshot(new Snapshot(new PersistenceId("bridge", "b"), 1, manifest, default, Encoding.UTF8.GetBytes(json))).Payload.Span);

    /// <summary>An event's fixture is named after its manifest. Those of stored journals begin with a version, and hold a node's state.</summary>
    private static string ManifestOf(string file) =>
        char.IsAsciiDigit(file[0]) ? NodeStateSnapshot.Manifest : Regex.Replace(file, @"[.-](\d+)\..*", "/$1");

    private static IEnumerable<(string File, string Json)> Fixtures([CallerFilePath] string self = "") =>
        from file in EventFixtures.OfNode.Values.Concat(EventFixtures.OfCluster.Values)
            .Concat(Directory.GetFiles(Path.GetFullPath("../Stored/Journals", self), "*.json"))
        select (Path.GetFileName(file), File.ReadAllText(file));

    [Theory]
    [InlineData("the bridge br-fabric is in sync with Open vSwitch again: 3 ports, OFPFMFC_TABLE_FULL after 12ms")]
    [InlineData("2026-05-04T03:02:01.250Z")]
    [InlineData("at 03:02:01.250")]
    [InlineData("0.1.0+3a767e7efb43")]
    [InlineData("chain drop-fab4e672d74f06e device fab4e672d74f06e")]
    [InlineData("set_field:0x1/0x1f->reg0,goto_table:20")]
    [InlineData("set_field:0a:fa:b0:00:00:01->eth_src")]
    [InlineData("dl_dst=00:00:00:00:00:00/01:00:00:00:00:00")]
    [InlineData("set_field:ff02::1:ff00:0/104->ipv6_dst")]
    public void Text_that_is_not_sensitive_is_unchanged(string text) => Assert.Equal(text, _redaction.Redact(text));
}
